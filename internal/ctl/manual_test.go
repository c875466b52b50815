package ctl

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
)

// manual returns the text of docs/reference/cli.md: the --help of every command.
func manual() string {
	var b strings.Builder
	root := newRoot(&cli.Env{})
	b.WriteString("# paxosctl\n\n<!-- Written from the commands: go test ./internal/ctl -run TestManual -update -->\n")
	fmt.Fprintf(&b, "\n%s\n", unwrapText(root.Long))
	fmt.Fprintf(&b, "\n## Common flags\n\n%s\n\n```\n%s```\n", unwrapText(commonFlagsScope), commonFlags().FlagUsages())
	commands := commandsBelow(root)
	shared := sharedFlags(commands)
	fmt.Fprintf(&b, "\nA command takes the following flags if its usage below names them in brackets.\n\n```\n%s```\n",
		shared.FlagUsages())
	b.WriteString("\n## Exit codes\n\nEach has one meaning, for every command.\n\n| code | meaning |\n| --- | --- |\n")
	for _, e := range exit.Codes {
		fmt.Fprintf(&b, "| %d | %s |\n", e.Code, e.Meaning)
	}
	b.WriteString("\n`make bin` builds bin/paxosctl; `go run` turns every exit code into 1.\n")
	b.WriteString("\nThe `$PAXOS_TLS_` variables do not apply to a local cluster.\n")
	b.WriteString(aboutKubernetes)
	b.WriteString("\n## Completion\n\n`source <(paxosctl completion bash)`; zsh, fish and powershell likewise. Node names and existing keys are completed too.\n")
	for _, cmd := range commands {
		writeCommand(&b, cmd, shared)
	}
	return b.String()
}

const aboutKubernetes = `
## Kubernetes

Every command except those of ` + "`local`" + ` can go through the API server's proxy. The kubeconfig needs the rights to
list pods and deployments, and to get, create, update and delete pods/proxy and services/proxy. A missing context or
right is exit code 2, a namespace without nodes exit code 3. Nodes are found by their Deployments.
` + "`--proposers` and `--acceptors` may name Services, such as `acceptor1:4000`; their environment variables are ignored.\n\n" +
	"To install the plugin: `go build -o ~/.local/bin/kubectl-paxos ./cmd/paxosctl`.\n\n" +
	"The proxy rewrites paths. So keys such as `/a`, `a//b` and `a/../b` are refused with exit code 2, as are\n" +
	"idempotency keys and names of locks and elections that have a slash. For these, use\n" +
	"`kubectl -n paxos port-forward service/client1 6001:6000` with `--endpoints 127.0.0.1:6001`.\n"

// flagHelp identifies a flag by all that the help says about it.
type flagHelp struct{ name, usage, value string }

func helpOf(f *pflag.Flag) flagHelp { return flagHelp{f.Name, f.Usage, f.DefValue} }

// sharedFlags returns the flags that are identical in three or more commands, except variants of the common flags.
func sharedFlags(commands []*cobra.Command) *pflag.FlagSet {
	shared, common := pflag.NewFlagSet("shared", pflag.ContinueOnError), commonFlags()
	uses := map[flagHelp]int{}
	for _, cmd := range commands {
		cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
			uses[helpOf(f)]++
			if uses[helpOf(f)] == 3 && !f.Hidden && common.Lookup(f.Name) == nil && shared.Lookup(f.Name) == nil {
				shared.AddFlag(f)
			}
		})
	}
	return shared
}

// commandsBelow returns the documented commands below cmd, sorted by name, each followed by its subcommands.
func commandsBelow(cmd *cobra.Command) (list []*cobra.Command) {
	visitCommands(cmd, func(v *cobra.Command) { list = append(list, v) })
	slices.SortFunc(list, func(x, y *cobra.Command) int { return strings.Compare(x.CommandPath(), y.CommandPath()) })
	return list
}

// writeCommand writes a command's usage, text, own flags and examples. Only a top-level command has a heading.
func writeCommand(b *strings.Builder, cmd *cobra.Command, shared *pflag.FlagSet) {
	if cmd.Parent() == cmd.Root() {
		fmt.Fprintf(b, "\n## %s\n", cmd.CommandPath())
	}
	hideCommonFlags(cmd)
	name := strings.TrimPrefix(cmd.CommandPath(), "paxosctl ")
	own := pflag.NewFlagSet("own", pflag.ContinueOnError)
	cmd.NonInheritedFlags().VisitAll(func(f *pflag.Flag) {
		if s := shared.Lookup(f.Name); s != nil && helpOf(s) == helpOf(f) {
			name += " [--" + f.Name + "]"
		} else {
			own.AddFlag(f)
		}
	})
	text := unwrapText(cmd.Long)
	fmt.Fprintf(b, "\n**`%s%s`** %s%s\n", name, strings.TrimPrefix(cmd.Use, cmd.Name()),
		strings.ToLower(text[:1]), text[1:])
	if own.HasAvailableFlags() {
		fmt.Fprintf(b, "\n```\n%s```\n", own.FlagUsages())
	}
	fmt.Fprintf(b, "\n```sh\n%s\n```\n", strings.ReplaceAll(strings.TrimPrefix(cmd.Example, "  "), "\n  ", "\n"))
}

// unwrapText returns a help text without the line breaks that only a terminal needs.
func unwrapText(long string) string {
	paragraphs := strings.Split(strings.TrimSpace(long), "\n\n")
	for i, p := range paragraphs {
		if strings.HasPrefix(p, "  ") {
			paragraphs[i] = "```\n" + p + "\n```" // a table
			continue
		}
		paragraphs[i] = strings.ReplaceAll(p, "\n", " ")
	}
	return strings.Join(paragraphs, "\n\n")
}
