package mutants

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"
)

// judgeByTest runs one Go test, named by its package and its name, with the mutant's
// overlay. It must pass without the mutant, or its failure proves nothing.
func judgeByTest(ctx context.Context, root, overlay, named string) (Verdict, error) {
	begun := time.Now()
	if failed, err := testFails(ctx, root, "", named); err != nil || failed {
		return Verdict{}, errors.Join(err, fmt.Errorf("%s does not pass without a bug", named))
	}
	failed, err := testFails(ctx, root, overlay, named)
	v := Verdict{Took: time.Since(begun)}
	if failed {
		v.Checker, v.Text = "go test", named
	}
	return v, err
}

// testFails reports whether the test ran and failed. That it did not run, or did not
// build, is an error.
func testFails(ctx context.Context, root, overlay, named string) (bool, error) {
	where, name, _ := strings.Cut(named, " ")
	args := []string{"test", "-tags", "full,release", "-v", "-run", "^" + name + "$"}
	if overlay != "" {
		args = append(args, "-overlay", overlay)
	}
	run := exec.CommandContext(ctx, "go", append(args, where)...)
	run.Dir = root
	out, err := run.CombinedOutput()
	switch {
	case err == nil && bytes.Contains(out, []byte("--- PASS: "+name+" ")):
		return false, nil
	case err != nil && bytes.Contains(out, []byte("--- FAIL: "+name+" ")):
		return true, nil
	}
	return false, fmt.Errorf("%s did not run: %w\n%s", named, err, bytes.TrimSpace(out))
}
