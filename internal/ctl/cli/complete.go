package cli

import "github.com/spf13/cobra"

// CompleteFlag registers how a shell completes the value of a flag. It does nothing unless the program was called for
// shell completion, because cobra keeps each registered flag, and with it the command's Env, until the process ends.
func (pr *Printer) CompleteFlag(cmd *cobra.Command, name string, complete cobra.CompletionFunc) {
	if pr.Completes {
		_ = cmd.RegisterFlagCompletionFunc(name, complete)
	}
}

// OneOf completes a value with the given words, and not with the names of files.
func OneOf(words ...string) cobra.CompletionFunc {
	return cobra.FixedCompletions(words, cobra.ShellCompDirectiveNoFileComp)
}
