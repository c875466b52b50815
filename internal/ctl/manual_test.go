package ctl

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/exit"
)

// manual is docs/reference/cli.md: every command as its own --help tells it.
func manual() string {
	var b strings.Builder
	root := newRoot(&cli.Env{})
	fmt.Fprintf(&b, "# paxosctl\n\n<!-- Written from the commands: go test ./internal/ctl -run TestTheManual -update -->\n\n%s\n", prose(root.Long))
	fmt.Fprintf(&b, "\n## Common flags\n\n%s\n\n```\n%s```\n", prose(commonFlagsScope), commonFlags().FlagUsages())
	b.WriteString("\n## Exit codes\n\nEach has one meaning, for every command.\n\n| code | meaning |\n| --- | --- |\n")
	for _, e := range exit.Codes {
		fmt.Fprintf(&b, "| %d | %s |\n", e.Code, e.Meaning)
	}
	b.WriteString("\n`make bin` builds bin/paxosctl; `go run` turns every exit code into 1.\n")
	b.WriteString("\nThe `$PAXOS_TLS_` variables do not apply to a local cluster.\n")
	b.WriteString(aboutKubernetes)
	b.WriteString("\n## Completion\n\n`source <(paxosctl completion bash)`; zsh, fish and powershell likewise. Node names and existing keys are completed too.\n")
	describe(&b, root)
	return b.String()
}

const aboutKubernetes = `
## Kubernetes

Every command except those of ` + "`local`" + ` can go through the API server's proxy. The kubeconfig needs the rights to
list pods and deployments, and to get, create, update and delete pods/proxy and services/proxy. A missing context or
right is exit code 2, a namespace without nodes exit code 3. Nodes are found by their Deployments.
` + "`--proposers` and `--acceptors` may name Services, such as `acceptor1:4000`; their environment variables are ignored.\n\n" +
	"To install the plugin: `go build -tags nomsgpack -o ~/.local/bin/kubectl-paxos ./cmd/paxosctl`.\n\n" +
	"The proxy rewrites paths. So keys such as `/a`, `a//b` and `a/../b` are refused with exit code 2, as are\n" +
	"idempotency keys and names of locks and elections that have a slash. For these, use\n" +
	"`kubectl -n paxos port-forward service/client1 6001:6000` with `--endpoints 127.0.0.1:6001`.\n"

func describe(b *strings.Builder, cmd *cobra.Command) {
	verbs := slices.Clone(cmd.Commands())
	slices.SortFunc(verbs, func(x, y *cobra.Command) int { return strings.Compare(x.Name(), y.Name()) })
	for _, v := range verbs {
		if v.Hidden || v.IsAdditionalHelpTopicCommand() || v.Name() == "help" || v.Name() == "completion" {
			continue
		}
		hideCommonFlags(v)
		fmt.Fprintf(b, "\n## %s\n\n%s\n\n```\n%s\n", v.CommandPath(), prose(v.Long), strings.TrimSuffix(v.UseLine(), " [flags]"))
		if flags := v.NonInheritedFlags(); flags.HasAvailableFlags() {
			fmt.Fprintf(b, "\n%s", flags.FlagUsages())
		}
		fmt.Fprintf(b, "```\n\n```sh\n%s\n```\n", strings.ReplaceAll(strings.TrimPrefix(v.Example, "  "), "\n  ", "\n"))
		describe(b, v)
	}
}

// prose returns a help text without the line breaks that only a terminal needs.
func prose(long string) string {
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
