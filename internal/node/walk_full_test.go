//go:build full

package node_test

import (
	"bytes"
	"path"
	"reflect"
	"testing"

	"paxos/internal/base/raced"
	"paxos/internal/disk/wal"
)

// stride is the distance between the positions that a walk damages. It is larger under the race detector, which makes a
// walk ten times as slow, and has nothing to find in its single goroutine.
var stride = map[bool]int{false: 1, true: 7}[raced.On]

func TestWalkAnyCut(t *testing.T) {
	t.Parallel()
	w := newWalkFixture(t)
	disk := w.disk(t)
	for name, content := range w.files {
		for n := 0; n < len(content); n += stride {
			if !w.checkSameOrMute(t, w.restartWith(t, disk, name, content[:n:n]), "%s cut at byte %d", path.Base(name),
				n) {
				t.Fatalf("%s cut at byte %d goes unnoticed", path.Base(name), n)
			}
		}
		grown := append(bytes.Clone(content), 0)
		w.checkSameOrMute(t, w.restartWith(t, disk, name, grown), "%s grown by a byte", path.Base(name))
	}
}

func TestWalkAnySectorsOfTheLastBatchUnwritten(t *testing.T) {
	t.Parallel()
	w := newWalkFixture(t)
	disk := w.disk(t)
	for lost := 1; lost < 1<<(w.end-w.from); lost++ {
		torn := bytes.Clone(w.files[w.name])
		for i := range w.end - w.from {
			if lost>>i&1 == 1 {
				clear(sector(torn, w.from+i))
			}
		}
		if got := w.restartWith(t, disk, w.name, torn); !reflect.DeepEqual(got, w.before) {
			t.Fatalf("sectors %03b unwritten: it says %+v", lost, got)
		}
		// Also flip each byte of the rest of the batch.
		for at := w.from * wal.SectorBytes; at < w.end*wal.SectorBytes; at += stride {
			flipped := bytes.Clone(torn)
			flipped[at] ^= 0xff
			if got := w.restartWith(t, disk, w.name, flipped); !got.mute && !reflect.DeepEqual(got, w.before) {
				t.Fatalf("sectors %03b unwritten and byte %d flipped: it says %+v", lost, at, got)
			}
		}
	}
}
