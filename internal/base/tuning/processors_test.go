package tuning

import (
	"runtime"
	"testing"
	"time"
)

func TestProcessorCountFollowsUsage(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		has, want  int
		used, idle time.Duration // in a second
	}{
		"it rests":                        {1, 1, 0, 4000 * ms},
		"it works":                        {1, 1, 790 * ms, 3000 * ms},
		"it uses nearly all":              {1, 2, 810 * ms, 3000 * ms},
		"the machine has nothing to give": {1, 1, 990 * ms, 290 * ms},
		"nearly all of two":               {2, 3, 1650 * ms, 2000 * ms},
		"all there are":                   {4, 4, 4000 * ms, 1000 * ms},
		"most of two":                     {2, 2, 1500 * ms, 2000 * ms},
		"half of one would do":            {2, 1, 490 * ms, 3000 * ms},
		"a little more":                   {2, 2, 510 * ms, 3000 * ms},
		"a machine with many":             {1, 2, 999 * ms, 111_000 * ms},
	} {
		now := time.Now()
		before := usage{at: now, used: 77 * ms, idle: 123456 * ms}
		after := usage{at: now.Add(time.Second), used: before.used + c.used, idle: before.idle + c.idle}
		if got := processorsFor(c.has, 4, before, after); got != c.want {
			t.Errorf("%s: %d of 4, want %d", name, got, c.want)
		}
	}
	if now := (usage{at: time.Now()}); processorsFor(3, 4, now, now) != 3 {
		t.Error("the processor count changed although no time passed")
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
	// A busy machine need not be idle at any moment.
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
			t.Fatalf("%+v, and before it was %+v", now, before)
		}
	}
}

func TestANodeBeginsWithOneProcessor(t *testing.T) {
	had := runtime.GOMAXPROCS(0)
	defer runtime.GOMAXPROCS(had)
	p := newProcessorTuner()
	if got := runtime.GOMAXPROCS(0); got != 1 {
		t.Errorf("it begins with %d processors", got)
	}
	runtime.GOMAXPROCS(had)
	p.last = usage{at: time.Now().Add(-time.Hour)} // an hour with almost no usage
	if p.tick(); runtime.GOMAXPROCS(0) != max(1, had-1) {
		t.Errorf("at rest it has %d processors of %d", runtime.GOMAXPROCS(0), had)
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
