//go:build full

package scripts

import (
	"os/exec"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// .gitattributes must fix the line ends of every file, so that a user's core.autocrlf setting cannot change them: LF
// for sources, and no conversion for testdata.
func TestCheckoutKeepsLineEndsWhateverAutocrlfSays(t *testing.T) {
	testutil.DependOn(t, "../../.gitattributes")
	list, err := exec.Command("git", "-C", repository, "ls-files", "--eol").Output()
	testutil.Must(t, err)
	for line := range strings.Lines(string(list)) {
		want := "attr/text=auto eol=lf"
		if strings.Contains(line, "/testdata/") {
			want = "attr/-text"
		}
		if !strings.Contains(line, want) {
			t.Fatalf("want %s: %s", want, line)
		}
	}
}
