package bench

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/kv"
)

// The operations, and the limits of the flags.
const (
	opPut   = "put"
	opGet   = "get"
	opMixed = "mixed"

	maxClients   = 1024
	maxKeys      = 100_000
	minDuration  = time.Second
	maxDuration  = 10 * time.Minute
	maxFillKeys  = 1_000_000
	maxFillBytes = 1 << 30
)

// WarmUp is the initial time that is not measured, because streams are still opening and caches filling.
const WarmUp = time.Second

var operations = []string{opPut, opGet, opMixed}

type options struct {
	*cli.Env
	operation   string
	clients     int
	duration    time.Duration
	size, keys  int
	prefix      string
	keep        bool
	verbose     bool
	freshness   string
	maxAge      time.Duration
	consistency client.Consistency
}

// Command returns the command bench.
func Command(env *cli.Env) *cobra.Command {
	f := &options{Env: env}
	cmd := &cobra.Command{
		Use: "bench [put|get|mixed]", Short: "Measures how fast this cluster is, and checks that nothing is lost.",
		Long: `Each client writes (put, the default), reads (get) or does both (mixed: one put to 19 gets), one
operation at a time. The first second is not counted. Other users will notice the load. With --kube,
the API server's proxy dominates the result.

Linearizable reads are compared with the acknowledged writes. The modes put and mixed also read back up
to 1000 keys. A lost value is exit code 1, and nothing is deleted. Otherwise the keys are deleted at the
end; their history stays until it is compacted.

REFUSED operations were certainly not applied, UNKNOWN ones may have been. An unanswered read
counts as REFUSED. A MB is 10^6 bytes.`,
		Example: "  paxosctl bench\n  paxosctl bench get --clients 256 --consistency stale\n  paxosctl bench mixed --for 1m --size 4096 --keys 100\n" +
			"  paxosctl bench put --for 5s -o json | jq '.operations[] | {per_second, p99_ms}'",
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return operations, cobra.ShellCompDirectiveNoFileComp
		},
	}
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) > 1 {
			return exit.Usagef("%s: %q is not expected", cmd.CommandPath(), args[1])
		}
		return nil
	}
	f.addFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		f.operation = opPut
		if len(args) > 0 {
			f.operation = args[0]
		}
		if err := f.check(cmd); err != nil {
			return err
		}
		p, err := env.FindCluster(cmd.Context())
		if err != nil {
			return err
		}
		defer p.Close()
		return f.run(cmd.Context(), p)
	}
	return cmd
}

func (f *options) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.IntVar(&f.clients, "clients", 64, fmt.Sprintf("concurrent clients, 1 to %d", maxClients))
	flags.DurationVar(&f.duration, "for", 10*time.Second,
		fmt.Sprintf("duration of the measurement, %v to %v", minDuration, maxDuration))
	flags.IntVar(&f.size, "size", 256,
		fmt.Sprintf("bytes of a value, 1 to %d or the cluster's limit (1048576 by default)", kv.MaxValue))
	flags.IntVar(&f.keys, "keys", 1000, fmt.Sprintf("keys of each client, 1 to %d", maxKeys))
	flags.StringVar(&f.prefix, "prefix", "bench/", "prefix of the keys; a random name is appended")
	flags.BoolVar(&f.keep, "keep", false, "do not delete what was written")
	flags.BoolVarP(&f.verbose, "verbose", "v", false, "show progress even without a terminal")
	flags.StringVar(&f.freshness, "consistency", "linearizable", "for reads: linearizable, session, bounded or stale")
	flags.DurationVar(&f.maxAge, "max-age", 0, "with bounded: maximum age, such as 500ms")
	f.CompleteFlag(cmd, "consistency", cli.OneOf("linearizable", "session", "bounded", "stale"))
	f.StoreFlags(cmd, "time limit of each operation (default 10s)")
}

func (f *options) check(cmd *cobra.Command) error {
	changed := cmd.Flags().Changed
	totalKeys := f.clients * f.keys
	switch {
	case !slices.Contains(operations, f.operation):
		return exit.Usagef("%q is not one of %s", f.operation, strings.Join(operations, ", "))
	case f.clients < 1 || f.clients > maxClients:
		return exit.Usagef("--clients %d is not between 1 and %d", f.clients, maxClients)
	case f.duration < minDuration || f.duration > maxDuration:
		return exit.Usagef("--for %v is not between %v and %v", f.duration, minDuration, maxDuration)
	case f.size < 1 || f.size > kv.MaxValue:
		return exit.Usagef("--size %d is not between 1 and %d bytes", f.size, kv.MaxValue)
	case f.keys < 1 || f.keys > maxKeys:
		return exit.Usagef("--keys %d is not between 1 and %d", f.keys, maxKeys)
	case f.operation == opPut && (changed("consistency") || changed("max-age")):
		return exit.Usagef("--consistency and --max-age apply only to bench get and bench mixed")
	case f.operation != opPut && (totalKeys > maxFillKeys || totalKeys*f.size > maxFillBytes):
		return exit.Usagef("%d keys of %d bytes would be written first, but the limit is %d keys or %d bytes: lower "+
			"--keys, --clients or --size",
			totalKeys, f.size, maxFillKeys, maxFillBytes)
	}
	l, err := client.ParseConsistency(f.freshness, f.maxAge)
	if err != nil {
		return exit.Usagef("--consistency, --max-age: %w", err)
	}
	f.consistency = l
	return f.checkPrefix()
}

func (f *options) checkPrefix() error {
	if f.prefix == "" {
		return exit.Usagef("--prefix must not be empty: name one, such as bench/")
	}
	if !strings.HasSuffix(f.prefix, "/") {
		f.prefix += "/"
	}
	for _, reserved := range cli.ReservedPrefixes {
		if strings.HasPrefix(f.prefix, reserved) {
			return exit.Usagef("--prefix %s is reserved: keys below %s are written only by the store",
				human.Quote(f.prefix), reserved)
		}
	}
	return nil
}

// announce tells the user what the benchmark is about to do.
func (f *options) announce(p *cli.Cluster, root string) {
	what := map[string]string{
		opPut:   "put values",
		opGet:   fmt.Sprintf("write %d keys, then get (%v) values", f.clients*f.keys, f.consistency),
		opMixed: fmt.Sprintf("write %d keys, then put and get (%v) values", f.clients*f.keys, f.consistency),
	}[f.operation]
	end := "deleted at the end"
	if f.keep {
		end = "kept at the end"
	}
	f.Note("%s for %v, as fast as they are answered: %s of %d bytes, of %d keys below %s of %s, %s",
		human.Count(f.clients, "client"), f.duration+WarmUp, what, f.size, f.clients*f.keys, human.Quote(root),
		p.Location(), end)
}

// workersPerConn is the number of workers that share a connection.
const workersPerConn = 64
