package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/markdown"
	"paxos/test/support/testutil"
)

// essentials matches the parts of an example that are the same on every cluster.
var essentials = regexp.MustCompile(`"(message|value)":"\w+"|"chosen":\w+|"entries":\[\]|"detail":"[a-z-]+:`)

// ByHand is a cluster on which docs/guides/by-hand.md is played.
type ByHand struct {
	Root    string                            // the top of the repository
	Nodes   map[paxos.RoleName][]paxos.NodeID // they take the places of the guide's nodes, in order
	Address func(paxos.NodeID) string
	// Kubectl replaces the beginning of the guide's kubectl line. If it is set, the lines for kind run first.
	Kubectl string
}

// Play runs the guide's curl lines, and compares the answers with its examples.
func (h ByHand) Play(t testing.TB) {
	var pairs []string
	for role, port := range map[paxos.RoleName]int{
		paxos.ProposerRole: 3001, paxos.AcceptorRole: 4001, paxos.LearnerRole: 5001, paxos.ClientRole: 6001} {
		for i, id := range h.Nodes[role] {
			pairs = append(pairs, fmt.Sprint("127.0.0.1:", port+i), h.Address(id), fmt.Sprint(role, i+1), string(id))
		}
	}
	here := strings.NewReplacer(pairs...)
	guide, err := os.ReadFile(filepath.Join(h.Root, "docs/guides/by-hand.md"))
	testutil.Must(t, err)
	setup := ""
	if h.Kubectl != "" {
		_, setup, _ = strings.Cut(string(guide), "```text\n")
		setup, _, _ = strings.Cut(setup, "```")
		setup = fmt.Sprintf("export TMPDIR=%q\n", t.TempDir()) +
			strings.ReplaceAll(setup, "kubectl --context kind-paxos", h.Kubectl)
	}
	for _, b := range markdown.Blocks(strings.Split(string(guide), "\n")) {
		for i, line := range b.Commands {
			want := []string{"\n200"}
			if i == len(b.Commands)-1 && len(b.Examples) > 0 {
				want = append(essentials.FindAllString(b.Examples[0].Text, -1), "\n"+b.Examples[0].Status)
			}
			var out []byte
			mayLag := strings.Contains(line, "/learn") || strings.Contains(line, "/read") // a learner answers
			var isRight bool
			_ = Until(t.Context(), time.Minute, line, func() bool { // isRight has the verdict
				out, _ = exec.Command("sh", "-c", setup+here.Replace(line)+` -w '\n%{http_code}'`).CombinedOutput()
				isRight = !slices.ContainsFunc(want, func(s string) bool { return !strings.Contains(string(out), s) })
				return isRight || !mayLag
			})
			if !isRight {
				t.Fatalf("%s\nprinted %s\nwant %q", here.Replace(line), out, want)
			}
		}
	}
}
