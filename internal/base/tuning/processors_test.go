package tuning

import (
	"runtime"
	"testing"
	"time"
)

func TestProcessorCountFollowsUsage(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		current, want int
		used, idle    time.Duration // processor time in one second: used by the process, and idle on the host
	}{
		"idle process":                  {1, 1, 0, 4000 * ms},
		"below 80 % of one processor":   {1, 1, 790 * ms, 3000 * ms},
		"above 80 % of one processor":   {1, 2, 810 * ms, 3000 * ms},
		"host has no idle capacity":     {1, 1, 990 * ms, 290 * ms},
		"above 80 % of two processors":  {2, 3, 1650 * ms, 2000 * ms},
		"already at the limit":          {4, 4, 4000 * ms, 1000 * ms},
		"below 80 % of two processors":  {2, 2, 1500 * ms, 2000 * ms},
		"load fits in half a processor": {2, 1, 490 * ms, 3000 * ms},
		"load exceeds half a processor": {2, 2, 510 * ms, 3000 * ms},
		"host has many idle processors": {1, 2, 999 * ms, 111_000 * ms},
	} {
		now := time.Now()
		before := usage{at: now, used: 77 * ms, idle: 123456 * ms}
		after := usage{at: now.Add(time.Second), used: before.used + c.used, idle: before.idle + c.idle}
		if got := processorsFor(c.current, 4, before, after); got != c.want {
			t.Errorf("%s: processorsFor = %d, want %d", name, got, c.want)
		}
	}
	if now := (usage{at: time.Now()}); processorsFor(3, 4, now, now) != 3 {
		t.Error("the processor count changed although no time passed")
	}
}

func TestProcessorsAreTwoWhileTenantsMakeLargeReads(t *testing.T) {
	before := usage{at: time.Now(), tenantReads: 7}
	for _, c := range []struct {
		current, limit int
		reads          uint64
		want           int
	}{{1, 4, 8, 2}, {2, 4, 8, 2}, {1, 1, 8, 1}, {2, 4, 7, 1}} {
		after := usage{at: before.at.Add(time.Second), tenantReads: c.reads}
		if got := processorsFor(c.current, c.limit, before, after); got != c.want {
			t.Errorf("%+v: processorsFor = %d", c, got)
		}
	}
}

func TestReadUsageReportsIdleTime(t *testing.T) {
	for stat, want := range map[string]time.Duration{
		"cpu  10 20 30 400 7 0 0 0 0 0\ncpu0 1 2 3 4 5 6\n": 4070 * time.Millisecond,
		"cpu0 10 20 30 400 7\n":                             -1,
		"cpu 10 20 30 x 7\n":                                -1,
		"cpu 10 20 30 400 x\n":                              -1,
		"cpu 10 20 30\n":                                    -1,
		"":                                                  -1,
	} {
		got, ok := parseIdle([]byte(stat))
		if !ok {
			got = -1
		}
		if got != want {
			t.Errorf("%q: %v, want %v", stat, got, want)
		}
	}
	// The host's idle time may stand still if the host is busy, so only the used time must grow.
	before, known := readUsage()
	if !known {
		t.Fatal("readUsage failed")
	}
	for end := time.Now().Add(10 * time.Second); ; {
		now, _ := readUsage()
		if now.used > before.used && now.at.After(before.at) && now.idle >= before.idle {
			break
		}
		if time.Now().After(end) {
			t.Fatalf("usage = %+v, want more than the earlier %+v", now, before)
		}
	}
}

func TestANodeBeginsWithOneProcessor(t *testing.T) {
	original := runtime.GOMAXPROCS(0)
	defer runtime.GOMAXPROCS(original)
	p := newProcessorTuner()
	if got := runtime.GOMAXPROCS(0); got != 1 {
		t.Errorf("GOMAXPROCS at the start = %d, want 1", got)
	}
	runtime.GOMAXPROCS(original)
	p.last = usage{at: time.Now().Add(-time.Hour)} // an hour with almost no usage
	if p.tick(); runtime.GOMAXPROCS(0) != max(1, original-1) {
		t.Errorf("GOMAXPROCS after an idle tick = %d, want one less than %d", runtime.GOMAXPROCS(0), original)
	}
}

func TestBlockedTimeCountsAsUsed(t *testing.T) {
	before, _ := readUsage()
	CountBlocked(time.Minute)
	defer CountBlocked(-time.Minute)
	if now, _ := readUsage(); now.used-before.used < time.Minute {
		t.Errorf("a minute in system calls counts as %v", now.used-before.used)
	}
}
