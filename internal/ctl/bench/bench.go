package bench

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/exit"
	"paxos/internal/human"
	"paxos/kv"
)

// What bench does; and the bounds of its flags, and of the keys that it writes
// before it reads any.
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

// WarmUp is what is not counted: streams are opened, and caches fill.
const WarmUp = time.Second

var operations = []string{opPut, opGet, opMixed}

// options are the flags of bench.
type options struct {
	*cli.Env
	operation   string
	clients     int
	length      time.Duration
	size, keys  int
	prefix      string
	keep        bool
	verbose     bool
	freshness   string
	maxAge      time.Duration
	consistency client.Consistency
}

func Command(env *cli.Env) *cobra.Command {
	f := &options{Env: env}
	cmd := &cobra.Command{
		Use: "bench [put|get|mixed]", Short: "Measures how fast this cluster is, and checks that nothing is lost.",
		Long: `Lets clients write (put, the default), read (get) or do both (mixed: one put to 19 gets) as fast as
they are answered, each one operation after the other, and prints how many there were and how long
they took. A second before it is not counted. Writes go over the Go client's streams; with --kube
everything goes through the API server's proxy, which is then much of what is measured. mixed and
get write all their keys first.

Nobody else writes its keys, so what it reads linearizably is compared with what was acknowledged.
Afterwards put and mixed read all keys that they wrote, or 1000 of them, linearizably: a value that
was acknowledged and is not there is exit code 1, and nothing is deleted then. The keys stand below
a random name below --prefix, and are deleted at the end; their history stays until it is compacted.
Ctrl-C ends it early, and is exit code 130.

It takes what the cluster can give: other users will notice. refused is what was certainly not
applied, unknown what may be; each was tried again until --timeout before. A read that gave no
answer is refused. MB are 10^6 bytes of values.`,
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
	f.flags(cmd)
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

func (f *options) flags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.IntVar(&f.clients, "clients", 64, fmt.Sprintf("how many clients ask at the same time, 1 to %d", maxClients))
	flags.DurationVar(&f.length, "for", 10*time.Second,
		fmt.Sprintf("how long it is counted, %v to %v", minDuration, maxDuration))
	flags.IntVar(&f.size, "size", 256, fmt.Sprintf("bytes of a value, 1 to %d or what the cluster allows (1048576 unless told)", kv.MaxValue))
	flags.IntVar(&f.keys, "keys", 1000, fmt.Sprintf("keys of each client, 1 to %d", maxKeys))
	flags.StringVar(&f.prefix, "prefix", "bench/", "the keys stand below a random name below this one")
	flags.BoolVar(&f.keep, "keep", false, "do not delete what was written")
	flags.BoolVarP(&f.verbose, "verbose", "v", false, "say every 2s how it goes also where standard error is no terminal")
	flags.StringVar(&f.freshness, "consistency", "linearizable", "of get and mixed: linearizable, session, bounded or stale")
	flags.DurationVar(&f.maxAge, "max-age", 0, "with --consistency bounded: how old the state may be, such as 500ms")
	_ = cmd.RegisterFlagCompletionFunc("consistency",
		cobra.FixedCompletions([]string{"linearizable", "session", "bounded", "stale"}, cobra.ShellCompDirectiveNoFileComp))
	f.StoreFlags(cmd, "how long to keep trying each operation, such as 500ms or 1m (default 10s)")
}

// check refuses what is out of bounds before anybody is asked.
func (f *options) check(cmd *cobra.Command) error {
	changed := cmd.Flags().Changed
	all := f.clients * f.keys
	switch {
	case !slices.Contains(operations, f.operation):
		return exit.Usagef("%q is none of %s", f.operation, strings.Join(operations, ", "))
	case f.clients < 1 || f.clients > maxClients:
		return exit.Usagef("--clients %d is not between 1 and %d", f.clients, maxClients)
	case f.length < minDuration || f.length > maxDuration:
		return exit.Usagef("--for %v is not between %v and %v", f.length, minDuration, maxDuration)
	case f.size < 1 || f.size > kv.MaxValue:
		return exit.Usagef("--size %d is not between 1 and %d bytes", f.size, kv.MaxValue)
	case f.keys < 1 || f.keys > maxKeys:
		return exit.Usagef("--keys %d is not between 1 and %d", f.keys, maxKeys)
	case f.operation == opPut && (changed("consistency") || changed("max-age")):
		return exit.Usagef("--consistency and --max-age are of reads: bench get, or bench mixed")
	case f.operation != opPut && (all > maxFillKeys || all*f.size > maxFillBytes):
		return exit.Usagef("%d keys of %d bytes would be written first, and %d keys or %d bytes in all are the "+
			"most: take fewer --keys or --clients, or a smaller --size",
			all, f.size, maxFillKeys, maxFillBytes)
	}
	l, err := client.ParseConsistency(f.freshness, f.maxAge)
	if err != nil {
		return exit.Usagef("--consistency, --max-age: %w", err)
	}
	f.consistency = l
	return f.checkPrefix()
}

// checkPrefix makes a directory of the prefix, which must be one that users may
// write to.
func (f *options) checkPrefix() error {
	if f.prefix == "" {
		return exit.Usagef("--prefix '' is no place for a bench: name one, such as bench/")
	}
	if !strings.HasSuffix(f.prefix, "/") {
		f.prefix += "/"
	}
	for _, reserved := range cli.ReservedPrefixes {
		if strings.HasPrefix(f.prefix, reserved) {
			return exit.Usagef("--prefix %s is reserved: keys below %s are written by the store alone",
				human.Quote(f.prefix), reserved)
		}
	}
	return nil
}

// announce says what is about to be done, in one line.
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
		human.Count(f.clients, "client"), f.length+WarmUp, what, f.size, f.clients*f.keys, human.Quote(root),
		p.Location(), end)
}

// perConnection is how many clients share a connection, and its stream.
const perConnection = 64
