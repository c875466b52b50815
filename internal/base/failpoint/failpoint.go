// Package failpoint kills or delays a process at a named step, so that tests of real processes can check what a crash
// at that step leaves on the disk. It does nothing unless the environment variable PAXOS_FAILPOINTS is set.
//
// The protocol's roles have no failpoints, because they do no I/O that a crash could interrupt. To crash at every
// single disk operation, without processes, use internal/disk/wal/memfs. Hit is called by internal/disk/snapshot,
// internal/disk/packs, internal/node, and internal/service (around the state machine).
package failpoint

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// Variable is the environment variable: a comma-separated list of NAME=kill,
// NAME=kill:N (at the N-th time, counted from 1), or NAME=sleep:DURATION.
const Variable = "PAXOS_FAILPOINTS"

// Names lists all failpoints, in the order in which the steps happen.
var Names = []string{
	"snapshot-before-chunk", "snapshot-after-chunk", "snapshot-before-sync", "snapshot-after-sync",
	"snapshot-before-rename", "snapshot-before-dir-sync", "snapshot-after-dir-sync", "snapshot-before-delete",
	"transfer-before-write", "transfer-after-write", "transfer-before-sync", "transfer-after-sync",
	"transfer-before-rename", "transfer-before-dir-sync", "transfer-after-dir-sync",
	"truncate-before-sync", "truncate-after-sync", "truncate-before-drop", "truncate-after-drop",
	"expire-before-propose", "expire-before-apply", "expire-after-apply",
	"compact-before-propose", "compact-before-apply", "compact-after-apply",
	"pack-before-sync", "pack-before-dir-sync", "pack-before-delete",
}

// point is the action at one failpoint.
type point struct {
	killAt int64 // the number of the hit that kills; 0 means never
	sleep  time.Duration
	hits   atomic.Int64
}

// points is nil if Variable is not set.
var points map[string]*point

// Enable reads Variable, and must be called before any Hit. Only this project's programs call it; package replica never
// does. It ends the process if the variable is invalid, because a test must not run without its crash.
func Enable() {
	var err error
	if points, err = parse(os.Getenv(Variable)); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", Variable, err)
		os.Exit(2)
	}
}

func parse(text string) (map[string]*point, error) {
	if text == "" {
		return nil, nil
	}
	list := map[string]*point{}
	for part := range strings.SplitSeq(text, ",") {
		name, action, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok || !slices.Contains(Names, name) {
			return nil, fmt.Errorf("%q: NAME=kill, NAME=kill:N or NAME=sleep:DURATION is needed, NAME one of %s", part, strings.Join(Names, ", "))
		}
		p := &point{}
		verb, operand, given := strings.Cut(action, ":")
		var err error
		switch {
		case verb == "kill" && !given:
			p.killAt = 1
		case verb == "kill":
			if p.killAt, err = strconv.ParseInt(operand, 10, 64); err == nil && p.killAt < 1 {
				err = fmt.Errorf("hits are counted from 1")
			}
		case verb == "sleep":
			p.sleep, err = time.ParseDuration(operand)
		default:
			err = fmt.Errorf("neither kill nor sleep")
		}
		if err != nil {
			return nil, fmt.Errorf("%q: %w", part, err)
		}
		list[name] = p
	}
	return list, nil
}

// IsEnabled reports whether any failpoint is set. If none is, callers can skip the work of detecting their steps.
func IsEnabled() bool { return points != nil }

// Hit marks that the process has reached the named step. It may sleep, or kill the process.
func Hit(name string) {
	if points == nil {
		return
	}
	if p := points[name]; p != nil {
		p.hit()
	}
}

func (p *point) hit() {
	if n := p.hits.Add(1); n == p.killAt {
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {} // do nothing more until the signal arrives
	}
	if p.sleep > 0 {
		<-time.After(p.sleep)
	}
}
