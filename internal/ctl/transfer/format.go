package transfer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/keyfile"
)

// formatFlag is the flag --format. Format is "" unless the flag is given.
type formatFlag struct {
	keyfile.Format
	names []string
}

// add adds the flag to a command, which takes JSON Lines, CSV, and the formats with the other names.
func (f *formatFlag) add(env *cli.Env, cmd *cobra.Command, usage string, otherNames ...string) {
	f.names = append([]string{"jsonl", "csv"}, otherNames...)
	cmd.Flags().Var(f, "format", usage)
	env.CompleteFlag(cmd, "format", cli.OneOf(f.names...))
}

func (f *formatFlag) Set(name string) error {
	if name = strings.ToLower(name); name == "json" || name == "ndjson" {
		name = "jsonl"
	}
	if f.Format = keyfile.Format(name); name != "" && !slices.Contains(f.names, name) {
		return fmt.Errorf("it is not one of %s", strings.Join(f.names, ", "))
	}
	return nil
}

func (f *formatFlag) String() string { return string(f.Format) }
func (f *formatFlag) Type() string   { return "string" }
