// Package harness builds the program, starts real processes, and puts them under load.
//
// A Cluster runs on 127.0.0.1 through internal/cluster/local. Tests that put each node into a network namespace start a
// Process per node instead. Both kinds of test talk to their nodes through an API, and generate traffic with a Load.
// API and Load also work with a cluster in simulated time.
//
// The package injects no faults: the tests do. Earlier releases are built by test/release.
package harness

import (
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/disk/wal"
	"paxos/test/support/testutil"
)

// Build compiles paxosctl into dir with the given build flags, and returns its path.
func Build(dir string, flags ...string) (string, error) {
	return testutil.Builder{Flags: flags}.Build("paxos/cmd/paxosctl", dir)
}

// Program calls Build for a test. If PAXOS_TEST_PROGRAM is set, it returns that program instead.
func Program(t testing.TB, dir string, flags ...string) string {
	t.Helper()
	if given := os.Getenv("PAXOS_TEST_PROGRAM"); given != "" {
		return given
	}
	testutil.DependOnProduct(t)
	path, err := Build(dir, flags...)
	testutil.Must(t, err)
	return path
}

// Dir creates a temporary directory, in PAXOS_TEST_DIR if that is set. The directory is kept if the test fails.
func Dir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp(os.Getenv("PAXOS_TEST_DIR"), "paxos-test-")
	testutil.Must(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("files are kept in %s", dir)
		} else {
			testutil.Must(t, os.RemoveAll(dir))
		}
	})
	return dir
}

// DiskFlags returns the flags that a node needs to keep its data in dir. They suit only tests that cut no power.
func DiskFlags(dir string) []string {
	if wal.CheckFileSystem(dir) != nil {
		return []string{"--allow-unsafe-filesystem"}
	}
	return nil
}

// Until polls ok until it returns true. It returns an error if ctx ends or the limit passes first.
func Until(ctx context.Context, limit time.Duration, what string, ok func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !ok() {
		if !sleep.For(ctx, 20*time.Millisecond) {
			return fmt.Errorf("%s: not within %v: %w", what, limit, context.Cause(ctx))
		}
	}
	return nil
}

// tail returns the end of a log file, or the error of reading it.
func tail(path string) string {
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-1500):])
}
