package snapshot

import (
	"io"
	"testing"

	"paxos/internal/disk/wal"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// growingState uses up one MiB of free space for each byte that it writes.
type growingState struct{ room *int64 }

func (growingState) Applied() paxos.Slot { return 2 }

func (s growingState) WriteTo(w io.Writer) (n int64, err error) {
	for ; n < 1000 && err == nil; n++ {
		*s.room -= 1 << 20
		_, err = w.Write([]byte{0})
	}
	return n, err
}

func TestOfferLeavesRoomForTheAcceptor(t *testing.T) {
	var room int64
	k, _, err := Open(Options{FS: wal.OS(), Dir: t.TempDir(), Room: func() (int64, error) { return room, nil }})
	testutil.Must(t, err)
	for _, c := range []struct {
		before, least int64 // free MiB before and after the offer
		saved         bool
	}{{1200, 511, false}, {1200, 1200, false}, {1600, 600, true}} {
		room = c.before << 20
		answers, err := k.Do(paxos.SaveOffer{State: growingState{&room}})
		testutil.Must(t, err)
		if why := answers[0].(paxos.OfferSaved).Why; (why == "") != c.saved || room>>20 != c.least {
			t.Errorf("%+v: %d MiB were left, and the refusal is %q", c, room>>20, why)
		}
	}
}
