package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/mod/module"

	"paxos/test/support/testutil"
)

const (
	script     = "../scripts/release.sh"
	moduleName = "example.org/team/paxos"
)

// shell runs commands that must succeed, and returns what they print.
func shell(t *testing.T, dir, commands string, env ...string) string {
	t.Helper()
	cmd := exec.Command("bash", "-e", "-o", "pipefail", "-c", commands)
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", commands, err, out)
	}
	return string(out)
}

func wantContains(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing in:\n%.3000s", part, text)
		}
	}
}

func TestWriteIsCompleteAndReproducible(t *testing.T) {
	t.Setenv("SOURCE_DATE_EPOCH", "1000000000")
	self, err := os.Executable()
	first, second := t.TempDir(), t.TempDir()
	testutil.Must(t, err, write(first, "1.2.3", []string{self}), write(second, "1.2.3", []string{self, self}))
	shell(t, first, `diff -r . "$OTHER"`, "OTHER="+second)
	for file, parts := range map[string][]string{
		"man/man1/paxosctl-certs-cluster.1": {"Sep 2001", "paxos 1.2.3", "--added"},
		"man/man1/paxos-node.1":             {"--machines", "PAXOS_REQUEST_TIMEOUT"},
		"completions/paxosctl.bash":         {"__start_paxosctl"},
		"sbom.cdx.json":                     {"pkg:golang/stdlib@1.", "pkg:golang/github.com/gin-gonic/gin@v"},
		"THIRD-PARTY-LICENCES":              {"github.com/hashicorp/memberlist@", "Mozilla Public License"},
		"ca-certificates.crt":               {"BEGIN CERTIFICATE"},
	} {
		wantContains(t, shell(t, first, "cat "+file), parts...)
	}
}

func TestLicencesNeedNoFileInGOROOT(t *testing.T) {
	self, err := os.Executable()
	root, dir := t.TempDir(), t.TempDir()
	shell(t, root, `ln -s "$(go env GOROOT)"/{VERSION,bin,go.env,pkg,src} .`)
	t.Setenv("GOROOT", root)
	testutil.Must(t, err, write(dir, "1.2.3", []string{self}))
	wantContains(t, shell(t, dir, "grep -A 2 '^======== stdlib@' THIRD-PARTY-LICENCES"), "The Go Authors", "PATENTS")
}

func TestModuleWithoutALicenceIsRefused(t *testing.T) {
	source := fstest.MapFS{"license.go": {}, "testdata/LICENSE": {}}
	if text, err := licencesIn(source, module.Version{Path: "a"}); err == nil {
		t.Errorf("found %s", text)
	}
}

func TestReleaseRefusesWrongArguments(t *testing.T) {
	for line, want := range map[string]string{
		"":                            "a version is needed",
		"1.2":                         "is not a version",
		"1.2.3 --out":                 "needs a value",
		"1.2.3 --out=.":               "not an empty directory",
		"1.2.3 --platforms plan9/386": "is not one of",
		"1.2.3 --image a:1":           "without a tag",
		"--module paxos":              "is not HOST/PATH",
		"--module a.org/b#c":          "is not HOST/PATH",
	} {
		cmd := exec.Command(script, strings.Fields(line)...)
		if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != 2 || !strings.Contains(string(out), want) {
			t.Errorf("%q: want exit code 2 and %q, got %v: %s", line, want, cmd.ProcessState, out)
		}
	}
}

// renamedTree returns a copy of the repository, in which the release script has renamed the module to moduleName.
func renamedTree(t *testing.T) string {
	t.Helper()
	tree := filepath.Join(t.TempDir(), "tree")
	shell(t, ".", script+` --out "$OUT" --module `+moduleName, "OUT="+tree)
	return tree
}

func TestRenamedTreeFindsAllItsImports(t *testing.T) {
	tree := renamedTree(t)
	wantContains(t, shell(t, tree,
		"go list -deps -test -tags full,release ./...; go -C packaging list -deps .; cat Dockerfile"),
		moduleName+"/client\n", moduleName+"/packaging\n", "-X "+moduleName+"/internal/service")
}
