package ctl

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"paxos/internal/ctl/cli"
)

var update = flag.Bool("update", false, "write docs/reference/cli.md from the commands")

func TestManualMatchesTheHelp(t *testing.T) {
	path := filepath.Join("..", "..", "docs", "reference", "cli.md")
	if *update {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(manual()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if string(text) != manual() {
		t.Error("docs/reference/cli.md is not what the commands say; go test ./internal/ctl -run TestManual " +
			"-update writes it")
	}
}

// visitCommands calls f with each visible command.
func visitCommands(cmd *cobra.Command, f func(*cobra.Command)) {
	for _, v := range cmd.Commands() {
		if !v.Hidden && !v.IsAdditionalHelpTopicCommand() {
			f(v)
			visitCommands(v, f)
		}
	}
}

func TestEveryCommandHasHelpExamplesAndExitCodes(t *testing.T) {
	visitCommands(newRoot(&cli.Env{}), func(cmd *cobra.Command) {
		help := run(t.Context(), nil, append(strings.Fields(cmd.CommandPath())[1:], "--help")...).stdout
		if strings.Contains(help, "--password-file string") || strings.Contains(help, exitCodesHelp()) {
			t.Errorf("%s repeats common flags or exit codes:\n%s", cmd.CommandPath(), help)
		}
		if cmd.Short == "" || cmd.Example == "" || !strings.HasPrefix(help, cmd.Short) ||
			!strings.Contains(help, "paxosctl help exit-codes") {
			t.Errorf("%s lacks a text, an example or the exit codes", cmd.CommandPath())
		}
		for line := range strings.Lines(cmd.Long + "\n" + cmd.Example) {
			if len([]rune(line)) > 130 {
				t.Errorf("%s: a line of its help has %d characters", cmd.CommandPath(), len([]rune(line)))
			}
		}
		for line := range strings.Lines(cmd.Example) {
			if strings.Contains(line, "paxosctl "+cmd.Name()) || strings.Contains(line, cmd.CommandPath()) {
				return
			}
		}
		t.Errorf("%s: no example uses it:\n%s", cmd.CommandPath(), cmd.Example)
	})
}

func TestCommandsThatPrintTakeAnOutputFormat(t *testing.T) {
	visitCommands(newRoot(&cli.Env{}), func(cmd *cobra.Command) {
		noOutput := []string{"paxosctl local", "paxosctl local down", "paxosctl lease", "paxosctl certs",
			"paxosctl auth", "paxosctl quota",
			"paxosctl user", "paxosctl member", "paxosctl role", "paxosctl logout", "paxosctl service"}
		if has := cmd.Flags().Lookup("output") != nil; has == slices.Contains(noOutput, cmd.CommandPath()) {
			t.Errorf("%s: has -o: %v", cmd.CommandPath(), has)
		}
	})
}

func TestHelpHasCommonFlagsAndExitCodesOnce(t *testing.T) {
	for _, c := range []struct{ line, want string }{
		{"--help", "--password-file string"},
		{"--help", exitCodesHelp()},
		{"help flags", "--password-file string"},
		{"help exit-codes", exitCodesHelp()},
		{"lock --help", "--timeout duration"},
	} {
		if got := run(t.Context(), nil, strings.Fields(c.line)...); got.code != ExitOK ||
			strings.Count(got.stdout, c.want) != 1 {
			t.Errorf("%s: want %q once\n%v", c.line, c.want, got)
		}
	}
}
