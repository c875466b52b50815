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

// The TestWalk tests damage an acceptor's files at one position after another, and restart the acceptor (see
// walk_test.go). stride is the distance between these positions. It is larger under the race detector, which makes the
// tests ten times as slow, and has nothing to find in their single goroutine.
var stride = map[bool]int{false: 1, true: 7}[raced.On]

// A file that is truncated at any byte must make the acceptor mute.
func TestWalkAnyCut(t *testing.T) {
	t.Parallel()
	w := newDamageFixture(t)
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

// A crash may leave any subset of the last batch's sectors unwritten. The acceptor must then answer as it did before
// that batch. The bits of lost select the sectors.
func TestWalkAnySectorsOfTheLastBatchUnwritten(t *testing.T) {
	t.Parallel()
	w := newDamageFixture(t)
	disk := w.disk(t)
	for lost := 1; lost < 1<<(w.endSector-w.firstSector); lost++ {
		torn := bytes.Clone(w.files[w.lastFile])
		for i := range w.endSector - w.firstSector {
			if lost>>i&1 == 1 {
				clear(sector(torn, w.firstSector+i))
			}
		}
		if got := w.restartWith(t, disk, w.lastFile, torn); !reflect.DeepEqual(got, w.before) {
			t.Fatalf("sectors %03b unwritten: got %+v, want the state before the batch", lost, got)
		}
		// Also flip each byte of the rest of the batch.
		for at := w.firstSector * wal.SectorBytes; at < w.endSector*wal.SectorBytes; at += stride {
			flipped := bytes.Clone(torn)
			flipped[at] ^= 0xff
			if got := w.restartWith(t, disk, w.lastFile, flipped); !got.mute && !reflect.DeepEqual(got, w.before) {
				t.Fatalf("sectors %03b unwritten and byte %d flipped: unexpected state %+v", lost, at, got)
			}
		}
	}
}
