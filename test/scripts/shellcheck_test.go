//go:build full

package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// TestShellcheck analyses each file once. Shellcheck would analyse a library again for every script that sources it, so
// the scripts get an outline of each library instead, which has only its global variables.
func TestShellcheck(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("shellcheck"); err != nil {
		t.Skip("shellcheck is not installed")
	}
	testutil.DependOn(t, scriptsDir, "../../.ci", "../e2e/testdata")
	outlines, libraries := t.TempDir(), shellFiles(t, "lib/*.sh")
	testutil.Must(t, os.Mkdir(filepath.Join(outlines, "lib"), 0o700))
	for _, library := range libraries {
		text, err := os.ReadFile(library)
		testutil.Must(t, err)
		testutil.Must(t, os.WriteFile(filepath.Join(outlines, "lib", filepath.Base(library)), outline(text), 0o600))
	}
	others := shellFiles(t, "*.sh", "test/*.bats", "test/*.bash", "../.ci/run", "../.ci/timed", "../.ci/*.sh",
		"../test/e2e/testdata/minikube")
	for _, files := range [][]string{libraries, others} {
		cmd := exec.Command("shellcheck", append([]string{"-x"}, files...)...)
		cmd.Dir = outlines
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
			// As a control, shellcheck must still find mistakes in the use of a library's variables.
		}
	}

	control := exec.Command("shellcheck", "-x", "-s", "bash", "-")
	control.Dir = outlines
	control.Stdin = strings.NewReader(`source lib/target.sh; UNREAD=1; echo "$TARGET_OPTIONS" "$KIND_NODES"`)
	out, _ := control.CombinedOutput()
	for _, finding := range []string{"UNREAD appears unused", "Did you mean TARGET_OPTION?", "Expanding an array"} {
		if !strings.Contains(string(out), finding) {
			t.Errorf("with outlines, shellcheck does not say %q:\n%s", finding, out)
		}
	}
}

// shellFiles returns the absolute names of the files that match the patterns in the scripts' folder.
func shellFiles(t *testing.T, patterns ...string) (files []string) {
	t.Helper()
	dir, err := filepath.Abs(scriptsDir)
	testutil.Must(t, err)
	for _, pattern := range patterns {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		if err != nil || len(found) == 0 {
			t.Fatalf("no %s in %s (%v)", pattern, scriptsDir, err)
		}
		files = append(files, found...)
	}
	return files
}

var (
	globalPattern      = regexp.MustCompile(`\b([A-Z][A-Z0-9_]+)(=\(|=|\b)`)
	associativePattern = regexp.MustCompile(`(?m)^declare -gA .*`)
	commentPattern     = regexp.MustCompile(`(?m)^\s*#.*`)
)

// outline returns a script that sets and reads the same global variables as a library, and does nothing else.
func outline(library []byte) []byte {
	text := commentPattern.ReplaceAllString(string(library), "")
	lines := associativePattern.FindAllString(text, -1)
	forms := map[string]string{"=(": `%=("$@")`, "=": `%=$1`, "": `: "${%[@]}"`}
	for _, match := range globalPattern.FindAllStringSubmatch(text, -1) {
		if line := strings.ReplaceAll(forms[match[2]], "%", match[1]); !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return []byte(strings.Join(lines, "\n"))
}
