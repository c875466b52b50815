package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"
	"github.com/spf13/pflag"

	"paxos/internal/ctl"
	"paxos/internal/service"
	"paxos/paxos"
)

// writeManuals writes a page for each command of paxosctl and paxos-node.
func writeManuals(dir, version string) error {
	node := service.MachineCommand()
	node.Use, node.Example = "paxos-node", strings.ReplaceAll(node.Example, " node ", " paxos-node ")
	for _, role := range paxos.Roles() {
		node.AddCommand(service.Command(role))
	}
	err := os.MkdirAll(dir, 0o755)
	for _, root := range []*cobra.Command{ctl.Commands(), node} {
		escapeHelp(root)
		header := doc.GenManHeader{Section: "1", Source: "paxos " + version, Manual: "Paxos"}
		err = errors.Join(err, doc.GenManTree(root, &header, dir))
	}
	return errors.Join(err, os.WriteFile(filepath.Join(dir, ctl.Plugin+".1"), []byte(".so man1/paxosctl.1\n"), 0o644))
}

var markdownEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "_", `\_`, "<", `\<`, "`", "\\`")

// escapeHelp escapes the help texts, which cobra would otherwise read as Markdown.
func escapeHelp(cmd *cobra.Command) {
	cmd.DisableAutoGenTag, cmd.Long = true, markdownEscaper.Replace(cmd.Long)
	cmd.Flags().VisitAll(func(f *pflag.Flag) { f.Usage = markdownEscaper.Replace(f.Usage) })
	for _, sub := range cmd.Commands() {
		escapeHelp(sub)
	}
}

func writeCompletions(dir string) error {
	root := ctl.Commands()
	return errors.Join(os.MkdirAll(dir, 0o755),
		root.GenBashCompletionFileV2(filepath.Join(dir, "paxosctl.bash"), true),
		root.GenZshCompletionFile(filepath.Join(dir, "paxosctl.zsh")),
		root.GenFishCompletionFile(filepath.Join(dir, "paxosctl.fish"), true))
}
