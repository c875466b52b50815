package custom

import (
	"testing"
	"testing/synctest"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// concurrentChain is a test's DiskMachine that may be read while a batch is open.
type concurrentChain struct{ *diskHashChain }

func (concurrentChain) ReadsBesideWrites() bool { return true }

// A learner sends results before it commits the batch, so the open batch may hold an acknowledged command.
func TestReadCaughtUpOfAConcurrentReaderWaitsForTheOpenBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, disk := newReferenceLog(t, paxos.LeadVersion), newDiskChain()
		h.appendSlot(0, h.newCommand("", Bundle([]byte("a"))))
		m := newMachine(concurrentChain{disk}, noSnapshot)
		testutil.Must(t, m.Start(), h.applyNext(m), h.applyNext(m))

		seen, failed := make(chan uint64, 1), make(chan error, 1)
		read := func() { seen <- disk.versions[len(disk.versions)-1].Chain.Index }
		testutil.Must(t, m.Read(t.Context(), read))
		if commands := <-seen; commands != 0 {
			t.Fatalf("a stale read sees %d commands, so no batch is open", commands)
		}
		go func() { failed <- m.ReadCaughtUp(t.Context(), read) }()
		synctest.Wait()
		testutil.Must(t, m.Commit(), <-failed)
		if commands := <-seen; commands != 1 {
			t.Errorf("the read sees %d commands, want 1", commands)
		}
	})
}
