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

// judgeByTest runs one Go test, given as "PACKAGE TestName", with the mutant's overlay. The test must pass without the
// mutant, or its failure proves nothing.
func judgeByTest(ctx context.Context, root, overlay, test string) (Verdict, error) {
	begun := time.Now()
	if failed, err := testFails(ctx, root, "", test); err != nil || failed {
		return Verdict{}, errors.Join(err, fmt.Errorf("%s does not pass without a bug", test))
	}
	failed, err := testFails(ctx, root, overlay, test)
	v := Verdict{Took: time.Since(begun)}
	if failed {
		v.Checker, v.Text = "go test", test
	}
	return v, err
}

// testFails reports whether the test ran and failed. It returns an error if the test did not build or run.
func testFails(ctx context.Context, root, overlay, test string) (bool, error) {
	pkg, name, _ := strings.Cut(test, " ")
	args := []string{"test", "-tags", "full,release", "-v", "-run", "^" + name + "$"}
	if overlay != "" {
		args = append(args, "-overlay", overlay)
	}
	run := exec.CommandContext(ctx, "go", append(args, pkg)...)
	run.Dir = root
	out, err := run.CombinedOutput()
	switch {
	case err == nil && bytes.Contains(out, []byte("--- PASS: "+name+" ")):
		return false, nil
	case err != nil && bytes.Contains(out, []byte("--- FAIL: "+name+" ")):
		return true, nil
	}
	return false, fmt.Errorf("%s did not run: %w\n%s", test, err, bytes.TrimSpace(out))
}
