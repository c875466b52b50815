package ctl

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
)

const commonFlagsScope = `Every command that talks to a cluster takes these flags. The others take at most
--data and -o. A command's own help lists a flag again if it means something else there.`

func commonFlags() *pflag.FlagSet {
	cmd := &cobra.Command{}
	new(cli.Env).RemoteFlags(cmd)
	return cmd.Flags()
}

// hideCommonFlags hides those of cmd's flags that mean the same as for all other commands, because "paxosctl help
// flags" lists them.
func hideCommonFlags(cmd *cobra.Command) {
	common := commonFlags()
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if c := common.Lookup(f.Name); c != nil && (f.Usage == c.Usage || f.Usage == cli.RetryUsage) {
			f.Hidden = true
		}
	})
}

func exitCodesHelp() string {
	text := "Exit codes:\n"
	for _, e := range exit.Codes {
		text += fmt.Sprintf("  %3d  %s\n", e.Code, e.Meaning)
	}
	return text
}

// addHelp sets up the help, so that the common flags and the exit codes appear only in the root's help and in two help
// topics.
func addHelp(root *cobra.Command) {
	prependShort(root)
	flags, codes := "Common flags:\n"+commonFlags().FlagUsages()+"\n"+commonFlagsScope+"\n", exitCodesHelp()
	root.AddCommand(&cobra.Command{Use: "flags", Short: "The flags that most commands take.", Long: flags},
		&cobra.Command{Use: "exit-codes", Short: "What each exit code means.", Long: codes})
	standard := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		footer := ""
		switch {
		case cmd == root:
			footer = "\n" + flags + "\n" + codes
		case !cmd.IsAdditionalHelpTopicCommand() && !cmd.Hidden && !cmd.Parent().Hidden: // "node" has its own help
			hideCommonFlags(cmd)
			footer = "\nSee also \"paxosctl help flags\" and \"paxosctl help exit-codes\".\n"
		}
		standard(cmd, args)
		fmt.Fprint(cmd.OutOrStdout(), footer)
	})
}

// prependShort makes each help begin with what the command does.
func prependShort(cmd *cobra.Command) {
	cmd.Long = strings.TrimSpace(cmd.Short + "\n" + cmd.Long)
	for _, sub := range cmd.Commands() {
		prependShort(sub)
	}
}
