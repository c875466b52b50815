package cli

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/paxos"
)

// ExactArgs requires exactly the named arguments. Its error names the first that is missing or unexpected.
func ExactArgs(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < len(names):
			missing := names[len(args)]
			if strings.HasPrefix(cmd.Use[strings.LastIndex(cmd.Use, " ")+1:], missing) && strings.HasSuffix(cmd.Use, "|-") {
				words := append([]string{cmd.CommandPath()}, human.QuoteAll(args)...)
				return exit.Errorf(exit.Usage, "use - for standard input, as in "+strings.Join(words, " ")+
					" - <FILE; see --help", "%s: %s is missing", cmd.CommandPath(), missing)
			}
			return exit.Usagef("%s: %s is missing", cmd.CommandPath(), missing)
		case len(args) > len(names):
			return exit.Usagef("%s: %q is not expected", cmd.CommandPath(), args[len(names)])
		}
		return nil
	}
}

// Group makes cmd a parent of the given subcommands. On its own it prints its help, and it rejects unknown subcommands.
func Group(cmd *cobra.Command, verbs ...*cobra.Command) *cobra.Command {
	cmd.AddCommand(verbs...)
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		var names []string
		for _, v := range cmd.Commands() {
			names = append(names, v.Name())
		}
		slices.Sort(names)
		if hint := EquivalentCommand(append([]string{cmd.Name()}, args...)); hint != "" {
			return exit.Errorf(exit.Usage, hint, "%s has no command %q", cmd.CommandPath(), args[0])
		}
		return exit.Usagef("%s has no command %q; it has %s", cmd.CommandPath(), args[0], strings.Join(names, ", "))
	}
	return cmd
}

// NodeArgs requires at least one argument, which names a node.
func NodeArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return exit.Usagef("%s: which nodes?", cmd.CommandPath())
	}
	return nil
}

// NodeIDs converts arguments to node ids.
func NodeIDs(words []string) (ids []paxos.NodeID) {
	for _, word := range words {
		ids = append(ids, paxos.NodeID(word))
	}
	return ids
}

// Exclusive allows at most one of the named flags. Env.Begin enforces that.
func Exclusive(cmd *cobra.Command, names ...string) {
	annotate(cmd, "exclusive", cmd.Annotations["exclusive"]+";"+strings.Join(names, ","))
}

func annotate(cmd *cobra.Command, name, text string) {
	if cmd.Annotations == nil {
		cmd.Annotations = map[string]string{}
	}
	cmd.Annotations[name] = text
}

// TTL is a flag with a time to live.
type TTL time.Duration

func (t *TTL) String() string {
	if *t == 0 {
		return "0" // pflag omits a default of "0" from the help
	}
	return time.Duration(*t).String()
}

func (t *TTL) Set(text string) error {
	f, err := ParseTTL(text)
	*t = TTL(f)
	return err
}

func (t *TTL) Type() string { return "duration" }

// ParseTTL parses a duration, or a number of seconds as etcdctl takes it.
func ParseTTL(text string) (time.Duration, error) {
	if n, err := strconv.ParseUint(text, 10, 31); err == nil {
		return time.Duration(n) * time.Second, nil
	}
	f, err := time.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("%q is not a TTL, such as 30s or 10m, or a number of seconds", text)
	}
	return f, nil
}
