package store

import (
	"math"
	"runtime/debug"
	"strings"
	"testing"
)

func TestStreamsAreRefusedBeforeTheMemoryIsFull(t *testing.T) {
	before := debug.SetMemoryLimit(math.MaxInt64)
	defer debug.SetMemoryLimit(before)
	many := &WatchLimit{Most: MostWatches, open: fewWatches}
	if err := many.Open(); err != nil {
		t.Errorf("without a limit of memory: %v", err)
	}
	debug.SetMemoryLimit(1 << 20)
	if err := many.Open(); err == nil || !strings.Contains(err.Error(), "memory") {
		t.Errorf("with all memory in use: %v", err)
	}
	if err := (&WatchLimit{Most: MostWatches}).Open(); err != nil {
		t.Errorf("the first one: %v", err)
	}
}
