package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/markdown"
	"paxos/test/support/testutil"
)

// CourseLessons describes a cluster on which to run lessons 4 and 5 of docs/guides/course.md: a round of Paxos by hand,
// and a duel of proposers.
type CourseLessons struct {
	Root    string                            // the top of the repository
	Nodes   map[paxos.RoleName][]paxos.NodeID // these replace the guide's nodes, in order
	Address func(paxos.NodeID) string
	// Kubectl replaces "kubectl --context kind-paxos" in the guide. If it is set, the guide's bash block, which
	// prepares a shell for a cluster on kind, runs before each command.
	Kubectl string
}

// Run runs the guide's curl commands, and compares their output with its examples. "…" in an example matches any text.
func (h CourseLessons) Run(t testing.TB) {
	var pairs []string
	for role, port := range map[paxos.RoleName]int{
		paxos.ProposerRole: 3001, paxos.AcceptorRole: 4001, paxos.LearnerRole: 5001, paxos.ClientRole: 6001} {
		for i, id := range h.Nodes[role] {
			pairs = append(pairs, fmt.Sprint("127.0.0.1:", port+i), h.Address(id), fmt.Sprint(role, i+1), string(id))
		}
	}
	replacer := strings.NewReplacer(pairs...)
	guide, err := os.ReadFile(filepath.Join(h.Root, "docs/guides/course.md"))
	testutil.Must(t, err)
	setup := ""
	if h.Kubectl != "" {
		_, setup, _ = strings.Cut(string(guide), "```bash\n")
		setup, _, _ = strings.Cut(setup, "```")
		setup = fmt.Sprintf("export TMPDIR=%q\n", t.TempDir()) +
			strings.ReplaceAll(setup, "kubectl --context kind-paxos", h.Kubectl)
	}
	_, lessons, _ := strings.Cut(string(guide), "\n## 4. ")
	lessons, _, found := strings.Cut(lessons, "\n## 6. ")
	if !found {
		t.Fatal("the course lacks lessons 4 and 5")
	}
	for _, b := range markdown.Blocks(strings.Split(replacer.Replace(lessons), "\n")) {
		for i, line := range b.Commands {
			want, flags := "…", " --fail-with-body --fail-early"
			if i == len(b.Commands)-1 && b.Output != "" {
				want, flags = b.Output, ""
			}
			var out []byte
			mayLag := strings.Contains(line, "/learn") || strings.Contains(line, "/read") // a learner may be behind
			var matches bool
			_ = Until(t.Context(), time.Minute, line, func() bool { // matches holds the result
				out, err = exec.Command("sh", "-c", setup+line+flags).CombinedOutput()
				matches = err == nil && markdown.Matches(want, string(out))
				return matches || !mayLag
			})
			if !matches {
				t.Fatalf("%s\nprinted %s (%v)\nwant %s", line, out, err, want)
			}
		}
	}
}
