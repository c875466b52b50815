package run

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
)

// naive is the last commit before anything was made faster: its figures stand
// beside those of now.
const naive = "87c609e"

// before builds our program as it was at that commit.
func (k *kit) before(ctx context.Context) (string, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	path := filepath.Join(k.bin, "node-"+naive)
	if k.built[naive] {
		return path, nil
	}
	k.say("building paxos of %s", naive)
	tree, err := os.MkdirTemp(k.bin, "tree-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(tree) }()
	archive := exec.CommandContext(ctx, "git", "-C", k.root, "archive", "--format=tar", "--output", filepath.Join(tree, "tree.tar"), naive)
	unpack := exec.CommandContext(ctx, "tar", "-xf", "tree.tar")
	build := exec.CommandContext(ctx, "go", "build", "-tags", "nomsgpack", "-o", path, "./cmd/node")
	unpack.Dir, build.Dir = tree, tree
	for _, cmd := range []*exec.Cmd{archive, unpack, build} {
		var said bytes.Buffer
		cmd.Stdout, cmd.Stderr = &said, &said
		if err := cmd.Run(); err != nil {
			return "", fmt.Errorf("our program of %s, which takes the repository's history: %w\n%s", naive, err, said.Bytes())
		}
	}
	k.built[naive] = true
	return path, nil
}
