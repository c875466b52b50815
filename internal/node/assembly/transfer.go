package assembly

import (
	"time"

	"github.com/sirupsen/logrus"

	"paxos/paxos"
)

// spareSnapshots is how much extra log the acceptors keep for the slowest learner, in multiples of --snapshot-bytes. It
// applies if the state is on disk, and so is costly to fetch from another learner. The acceptors keep as much for a
// state in memory anyway, so this costs them no extra memory or start time.
const spareSnapshots = 2

// shortPercent is how full, in percent, an acceptor's disk is when the acceptor stops keeping that extra log.
const shortPercent = 50

// transferLogEvery is the minimum time between two log lines of the same kind.
const transferLogEvery = 10 * time.Second

// transferLog logs the progress of a state transfer from another learner.
type transferLog struct {
	log               *logrus.Entry
	progress, refusal time.Time // when each kind of line was last logged
}

// logAnswer logs an answer of the keeper, which stores snapshots, if the answer concerns a transfer.
func (t *transferLog) logAnswer(answer paxos.Message) {
	if m, _ := answer.(paxos.OfferSaved); m.Why != "" {
		t.log.Warnf("another learner needs the state, but it could not be saved for that: %s", m.Why)
	}
	switch m, _ := answer.(paxos.PartWritten); {
	case m.State != nil:
		t.log.Infof("fetched the state of slot %d from %s", m.Slot, m.From)
	case m.Damaged != "" && time.Since(t.refusal) >= transferLogEvery:
		t.refusal = time.Now()
		t.log.Infof("the state of slot %d from %s was not taken: %s", m.Slot, m.From, m.Damaged)
	case m.Damaged == "" && m.Total > 0 && time.Since(t.progress) >= transferLogEvery:
		t.progress = time.Now()
		t.log.Infof("fetching the state from %s: %d of %d MiB are here", m.From, m.Have>>20, m.Total>>20)
	}
}
