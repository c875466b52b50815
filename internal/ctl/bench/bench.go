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

// The operations, and the limits of the flags. The fill limits bound the keys that are written before reads begin.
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
	operation       string
	clients         int
	duration        time.Duration
	size, keys      int
	prefix          string
	keep            bool
	verbose         bool
	consistencyName string
	maxAge          time.Duration
	consistency     client.Consistency
}

// Command returns the command bench.
func Command(env *cli.Env) *cobra.Command {
	opts := &options{Env: env}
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
	opts.addFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		opts.operation = opPut
		if len(args) > 0 {
			opts.operation = args[0]
		}
		if err := opts.check(cmd); err != nil {
			return err
		}
		p, err := env.FindCluster(cmd.Context())
		if err != nil {
			return err
		}
		defer p.Close()
		return opts.run(cmd.Context(), p)
	}
	return cmd
}

func (opts *options) addFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.IntVar(&opts.clients, "clients", 64, fmt.Sprintf("concurrent clients, 1 to %d", maxClients))
	flags.DurationVar(&opts.duration, "for", 10*time.Second,
		fmt.Sprintf("duration of the measurement, %v to %v", minDuration, maxDuration))
	flags.IntVar(&opts.size, "size", 256,
		fmt.Sprintf("bytes of a value, 1 to %d or the cluster's limit (1048576 by default)", kv.MaxValue))
	flags.IntVar(&opts.keys, "keys", 1000, fmt.Sprintf("keys of each client, 1 to %d", maxKeys))
	flags.StringVar(&opts.prefix, "prefix", "bench/", "prefix of the keys; a random name is appended")
	flags.BoolVar(&opts.keep, "keep", false, "do not delete what was written")
	flags.BoolVarP(&opts.verbose, "verbose", "v", false, "show progress even without a terminal")
	flags.StringVar(&opts.consistencyName, "consistency", "linearizable",
		"for reads: linearizable, session, bounded or stale")
	flags.DurationVar(&opts.maxAge, "max-age", 0, "with bounded: maximum age, such as 500ms")
	opts.CompleteFlag(cmd, "consistency", cli.OneOf("linearizable", "session", "bounded", "stale"))
	opts.StoreFlags(cmd, "time limit of each operation (default 10s)")
}

func (opts *options) check(cmd *cobra.Command) error {
	changed := cmd.Flags().Changed
	totalKeys := opts.clients * opts.keys
	switch {
	case !slices.Contains(operations, opts.operation):
		return exit.Usagef("%q is not one of %s", opts.operation, strings.Join(operations, ", "))
	case opts.clients < 1 || opts.clients > maxClients:
		return exit.Usagef("--clients %d is not between 1 and %d", opts.clients, maxClients)
	case opts.duration < minDuration || opts.duration > maxDuration:
		return exit.Usagef("--for %v is not between %v and %v", opts.duration, minDuration, maxDuration)
	case opts.size < 1 || opts.size > kv.MaxValue:
		return exit.Usagef("--size %d is not between 1 and %d bytes", opts.size, kv.MaxValue)
	case opts.keys < 1 || opts.keys > maxKeys:
		return exit.Usagef("--keys %d is not between 1 and %d", opts.keys, maxKeys)
	case opts.operation == opPut && (changed("consistency") || changed("max-age")):
		return exit.Usagef("--consistency and --max-age apply only to bench get and bench mixed")
	case opts.operation != opPut && (totalKeys > maxFillKeys || totalKeys*opts.size > maxFillBytes):
		return exit.Usagef("%d keys of %d bytes would be written first, but the limit is %d keys or %d bytes: lower "+
			"--keys, --clients or --size",
			totalKeys, opts.size, maxFillKeys, maxFillBytes)
	}
	l, err := client.ParseConsistency(opts.consistencyName, opts.maxAge)
	if err != nil {
		return exit.Usagef("--consistency, --max-age: %w", err)
	}
	opts.consistency = l
	return opts.checkPrefix()
}

func (opts *options) checkPrefix() error {
	if opts.prefix == "" {
		return exit.Usagef("--prefix must not be empty: name one, such as bench/")
	}
	if !strings.HasSuffix(opts.prefix, "/") {
		opts.prefix += "/"
	}
	for _, reserved := range cli.ReservedPrefixes {
		if strings.HasPrefix(opts.prefix, reserved) {
			return exit.Usagef("--prefix %s is reserved: keys below %s are written only by the store",
				human.Quote(opts.prefix), reserved)
		}
	}
	return nil
}

// announce tells the user what the benchmark is about to do.
func (opts *options) announce(p *cli.Cluster, keyPrefix string) {
	action := map[string]string{
		opPut:   "put values",
		opGet:   fmt.Sprintf("write %d keys, then get (%v) values", opts.clients*opts.keys, opts.consistency),
		opMixed: fmt.Sprintf("write %d keys, then put and get (%v) values", opts.clients*opts.keys, opts.consistency),
	}[opts.operation]
	end := "deleted at the end"
	if opts.keep {
		end = "kept at the end"
	}
	opts.Note("%s for %v, as fast as they are answered: %s of %d bytes, of %d keys below %s of %s, %s",
		human.Count(opts.clients,
			"client"), opts.duration+WarmUp, action, opts.size, opts.clients*opts.keys, human.Quote(keyPrefix),
		p.Location(), end)
}

// workersPerConn is the number of workers that share a connection.
const workersPerConn = 64
