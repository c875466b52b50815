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

// An offer is a snapshot that is written only for another learner to fetch. This one needs 1000 MiB. The first is
// abandoned when less than 512 MiB are left, the second is refused without an attempt, and the third fits.
func TestOfferLeavesRoomForTheAcceptor(t *testing.T) {
	var room int64
	k, _, err := Open(Options{FS: wal.OS(), Dir: t.TempDir(), Room: func() (int64, error) { return room, nil }})
	testutil.Must(t, err)
	for _, c := range []struct {
		before, after int64 // free MiB before and after the offer
		saved         bool
	}{{1200, 511, false}, {1200, 1200, false}, {1600, 600, true}} {
		room = c.before << 20
		answers, err := k.Do(paxos.SaveOffer{State: growingState{&room}})
		testutil.Must(t, err)
		if why := answers[0].(paxos.OfferSaved).Why; (why == "") != c.saved || room>>20 != c.after {
			t.Errorf("%+v: %d MiB were left, and the refusal is %q", c, room>>20, why)
		}
	}
}
