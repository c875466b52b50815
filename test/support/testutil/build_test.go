package testutil_test

import (
	"os"
	"os/exec"
	"testing"

	"paxos/test/support/testutil"
)

func TestBuildFollowsTheSources(t *testing.T) {
	module, bin := t.TempDir(), t.TempDir()
	for _, want := range []string{"1", "2", "1"} {
		testutil.Must(t, os.WriteFile(module+"/go.mod", []byte("module number"), 0o600),
			os.WriteFile(module+"/main.go", []byte("package main; func main() { print("+want+") }"), 0o600))
		program, err := testutil.Builder{Module: module}.Build("number", bin)
		testutil.Must(t, err)
		if got, err := exec.Command(program).CombinedOutput(); string(got) != want || err != nil {
			t.Errorf("the program prints %q (%v), want %s", got, err, want)
		}
	}
}
