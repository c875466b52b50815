package ctl

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// exactly wants that many arguments, named for the error.
func exactly(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < len(names):
			missing := names[len(args)]
			if strings.HasPrefix(cmd.Use[strings.LastIndex(cmd.Use, " ")+1:], missing) && strings.HasSuffix(cmd.Use, "|-") {
				words := append([]string{cmd.CommandPath()}, quotedAll(args)...)
				return failed(ExitUsage, "standard input is read where it is -, as in "+strings.Join(words, " ")+" - <FILE; see --help", "%s: %s is missing", cmd.CommandPath(), missing)
			}
			return usage("%s: %s is missing", cmd.CommandPath(), missing)
		case len(args) > len(names):
			return usage("%s: %q is not expected", cmd.CommandPath(), args[len(names)])
		}
		return nil
	}
}

// group is a command that only has commands.
func group(cmd *cobra.Command, verbs ...*cobra.Command) *cobra.Command {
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
		if hint := ourVerb(append([]string{cmd.Name()}, args...)); hint != "" {
			return failed(ExitUsage, hint, "%s has no command %q", cmd.CommandPath(), args[0])
		}
		return usage("%s has no command %q; it has %s", cmd.CommandPath(), args[0], strings.Join(names, ", "))
	}
	return cmd
}

// fileOrVerb refuses a FILE that looks like one of the command's own commands with a letter
// wrong: it would be written, or taken for a word too many.
func fileOrVerb(cmd *cobra.Command) *cobra.Command {
	args := cmd.Args
	cmd.SuggestionsMinimumDistance = 1
	cmd.Args = func(cmd *cobra.Command, words []string) error {
		if len(words) == 0 || strings.ContainsAny(words[0], "./") {
			return args(cmd, words)
		}
		for _, verb := range cmd.SuggestionsFor(words[0]) {
			// SuggestionsFor also gives those that begin with it.
			if len(verb) <= len(words[0])+1 || !strings.HasPrefix(verb, strings.ToLower(words[0])) {
				return failed(ExitUsage, "did you mean "+cmd.CommandPath()+" "+verb+"? A file of this name is ./"+
					words[0],
					"%s has no command %q", cmd.CommandPath(), words[0])
			}
		}
		return args(cmd, words)
	}
	return cmd
}
