package release

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// Release is a commit that counts as released.
type Release struct {
	Commit  string
	Version paxos.Number // the highest cluster version that it reads
}

// All lists the releases that today's nodes must work with: only the last one. .ci/ci.sh reads its commit here.
var All = []Release{
	{Commit: "06fb69a0", Version: 7},
}

// Last returns the last release.
func Last() Release { return All[len(All)-1] }

// Programs are the paths of three programs, all built from one tree: paxosctl, and the two test programs
// testdata/program (User) and testdata/users (Users), which use the Go client.
type Programs struct{ Ctl, User, Users string }

// userPrograms are the directories of programs that use nothing newer than the last release.
var userPrograms = []string{"test/release/testdata/program", "test/release/testdata/users"}

// Run returns what a program prints. The program must succeed within ten minutes.
func Run(t testing.TB, dir, name string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	c := exec.CommandContext(ctx, name, args...)
	c.Dir = dir
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return string(out)
}

// Tree returns a temporary directory with the release's files, and today's copies of userPrograms. It needs the git
// history.
func (r Release) Tree(t testing.TB) string {
	t.Helper()
	root, tree := testutil.Root(t), t.TempDir()
	if err := exec.Command("git", "-C", root, "cat-file", "-e", r.Commit+"^{commit}").Run(); err != nil {
		t.Fatalf("the commit of release %s is missing (%v): run git fetch --unshallow", r.Commit, err)
	}
	archive := filepath.Join(tree, "release.tar")
	Run(t, root, "git", "archive", "-o", archive, r.Commit)
	Run(t, tree, "tar", "xf", archive)
	testutil.Must(t, os.Remove(archive))
	for _, path := range userPrograms {
		to := filepath.Join(tree, path)
		testutil.Must(t, os.RemoveAll(to), os.CopyFS(to, os.DirFS(filepath.Join(root, path))))
	}
	return tree
}

// Build compiles the release's programs into dir. With -trimpath the build cache is reused for a tree in any directory,
// and shares the libraries with .ci/run.
func (r Release) Build(t testing.TB, dir string) Programs {
	t.Helper()
	return build(t, dir, testutil.Builder{Module: r.Tree(t), Flags: []string{"-trimpath"}})
}

// BuildToday compiles the programs of the working tree into dir. It uses the flags of go test, which has compiled the
// packages already.
func BuildToday(t testing.TB, dir string) Programs {
	t.Helper()
	testutil.DependOnProduct(t)
	return build(t, dir, testutil.Builder{Module: testutil.Root(t)})
}

func build(t testing.TB, dir string, b testutil.Builder) Programs {
	t.Helper()
	buildOne := func(pkg string) string {
		path, err := b.Build("./"+pkg, dir)
		testutil.Must(t, err)
		return path
	}
	return Programs{buildOne("cmd/paxosctl"), buildOne(userPrograms[0]), buildOne(userPrograms[1])}
}
