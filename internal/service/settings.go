package service

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/base/logging"
	"paxos/internal/base/network"
)

// readSettings completes the flags from the environment, checks them, and logs the warnings.
func readSettings(cmd *cobra.Command, n *network.Network,
	read func(*pflag.FlagSet, *network.Network) ([]string, error)) error {
	warnings, err := read(cmd.Flags(), n)
	logWarnings(os.Stderr, cmd.Flags(), warnings)
	if err != nil {
		return fmt.Errorf("%w: %v", ErrUsage, err)
	}
	return nil
}

// logWarnings logs at any --log-level, and even if the settings are refused: a warning may name the cause.
func logWarnings(w io.Writer, flags *pflag.FlagSet, warnings []string) {
	name := flags.Lookup("id")
	if name == nil {
		name = flags.Lookup(machineArg)
	}
	log, err := logging.New(w, "warn", flags.Lookup("log-format").Value.String(), name.Value.String())
	for _, warning := range warnings {
		if err != nil {
			fmt.Fprintln(w, warning)
		} else {
			log.Warn(warning)
		}
	}
}
