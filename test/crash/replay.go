package crash

import (
	"fmt"
	"math/rand/v2"
	"path"

	"paxos/internal/disk/wal/memfs"
)

// replay runs a lifecycle (a node's disk operations, generated from a seed) through the crashes that p names. It checks
// the state there and the steps after it. An error means that the path does not exist. A point is a moment between two
// changes of the disk, or inside a write, at which a crash may happen.
func (e *explorer) replay(p crashPath) (*Failure, error) {
	e.kind, e.seed = p.kind, p.seed
	if len(p.ends) == 0 {
		return e.run(newLifecycle(p.kind, p.seed)), nil
	}
	e.rng = rand.New(rand.NewPCG(p.seed, 11))
	e.seen, e.counts = map[uint64]struct{}{}, Sums{}
	disk, o, _, err := e.walk(p)
	if err != nil {
		return nil, err
	}
	if p.ends[len(p.ends)-1].killed {
		e.restartAfterKill(p, disk, o)
	} else {
		e.checkCrashState(p, disk, o, true)
	}
	return e.failed, nil
}

// walk runs a new lifecycle along the path p. It returns the disk there, its expected content, and a description of the
// steps.
func (e *explorer) walk(p crashPath) (disk *memfs.Disk, o diskDriver, description []string, err error) {
	disk = memfs.NewWith(dataDir)
	e.lifecycle = newLifecycle(p.kind, p.seed)
	o, steps := e.lifecycle.driver, e.lifecycle.steps
	for i, where := range p.ends {
		at, diskAtPoint, expected, err := e.runToPoint(disk, o, steps, where.at)
		if at == nil {
			return nil, nil, nil, fmt.Errorf("%v has no point %v of its start %d (%s)", p, where.at, i+1,
				describeEarlyEnd(err))
		}
		description = append(description, fmt.Sprintf("start %d: %s", i+1, at.describe()))
		o, steps = expected, e.lifecycle.afterRecovery
		if where.killed {
			diskAtPoint.Kill()
			disk, description = diskAtPoint,
				append(description, "  the process dies, and the power stays: what was written is seen")
			continue
		}
		var lines []string
		if disk, lines, err = crashAndDescribe(diskAtPoint, where.choices); err != nil {
			return nil, nil, nil, fmt.Errorf("%v, its start %d: %w", p, i+1, err)
		}
		description = append(description, lines...)
	}
	return disk, o, description, nil
}

func describeEarlyEnd(err error) string {
	if err != nil {
		return "it ends: " + err.Error()
	}
	return "it ends before"
}

// describe describes a point in words.
func (p crashPoint) describe() string {
	text := fmt.Sprintf("%d changes of the disk are done", p.change)
	switch {
	case p.next == "":
		return text + ", and the start is over"
	case p.failed:
		return fmt.Sprintf("%s; to %s was tried and has failed", text, p.next)
	case p.sectors > 0:
		return fmt.Sprintf("%s, and %d sectors of the next: to %s", text, p.sectors, p.next)
	}
	return fmt.Sprintf("%s; the next is to %s", text, p.next)
}

// crashAndDescribe cuts the power of a disk, and describes which changes survive. A choice that does not exist is an
// error.
func crashAndDescribe(disk *memfs.Disk, choices []int) (after *memfs.Disk, description []string, err error) {
	after = disk.Clone()
	numChanges, growthLost := 0, map[string]bool{}
	after.CrashAt(func(x memfs.UnsyncedChange) int {
		c := fixedChoices(choices)(numChanges, x.N)
		if numChanges++; c < 0 || c >= x.N {
			err = fmt.Errorf("thing %d that was not durable (%s) has the versions 0 to %d, and not %d", numChanges,
				describeChange(x), x.N-1, c)
			return 0
		}
		line := fmt.Sprintf("    %s: %s", describeChange(x), describeOutcome(x, c))
		switch {
		case x.Kind == memfs.GrowthChange:
			growthLost[x.Name] = c == 0
		case c > 0 && x.Kind == memfs.SectorChange && growthLost[x.Name]:
			line += ", as far as the file reaches"
		}
		description = append(description, line)
		return c
	})
	for _, c := range choices[min(numChanges, len(choices)):] {
		if c != 0 && err == nil {
			err = fmt.Errorf("choices for %[2]d things, and %[1]d were not durable", numChanges, len(choices))
		}
	}
	if len(description) == 0 {
		return after, []string{"  the power goes; everything was durable"}, err
	}
	return after, append([]string{"  the power goes; of what was not durable:"}, description...), err
}

// describeChange describes an unsynced change in words.
func describeChange(x memfs.UnsyncedChange) string {
	name, from := path.Join(x.Dir, x.Name), path.Join(x.Dir, x.From)
	switch {
	case x.Kind == memfs.SectorChange:
		return fmt.Sprintf("%s, sector %d", name, x.At)
	case x.Kind == memfs.GrowthChange:
		return fmt.Sprintf("%s, growth to %d bytes", name, x.At)
	case x.From == "":
		return name + " created"
	case x.Name == "":
		return from + " removed"
	}
	return fmt.Sprintf("%s renamed to %s", from, name)
}

func describeOutcome(x memfs.UnsyncedChange, c int) string {
	switch {
	case c == 0 && x.Kind == memfs.SectorChange:
		return "as it was before"
	case c == 0:
		return "lost"
	case x.N > 2:
		return fmt.Sprintf("version %d of %d survived", c, x.N-1)
	}
	return "survived"
}

// runToPoint runs a lifecycle up to a point, and returns the disk and its expected content.
func (e *explorer) runToPoint(disk *memfs.Disk, o diskDriver, steps []step, to crashPoint) (at *crashPoint,
	diskAtPoint *memfs.Disk, expected diskDriver, err error) {
	_, err = e.runNode(disk, o, steps, func(p crashPoint, d *memfs.Disk, o diskDriver) {
		if at == nil && p.equals(to) {
			at, diskAtPoint, expected = &p, d.Clone(), o.fork()
		}
	})
	return at, diskAtPoint, expected, err
}
