package members

import "fmt"

// readReplies are the replies that all acceptors (disks) would send to a read at one moment. In later replies, highest
// and promisedConfig can only be greater.
type readReplies struct {
	chosen         int8           // the highest chosen slot: the read must wait for it
	highest        [maxDisks]int8 // the highest slot that the disk accepted
	promisedConfig [maxDisks]int8 // the number of the configuration of its promise
}

func (m *ballotModel) readRepliesAt(s *ballotState) readReplies {
	var a readReplies
	for slot := 1; slot <= m.slots; slot++ {
		for b := range m.ballots {
			if m.configOf(b).canWrite(s.votes[b][slot]) {
				a.chosen = int8(slot)
			}
			for d := range s.votes[b][slot].members() {
				a.highest[d] = int8(slot)
			}
		}
	}
	if a.chosen == 0 {
		return readReplies{}
	}
	for d, b := range s.promised {
		if b >= 0 {
			a.promisedConfig[d] = int8(m.configOf(int(b)).number)
		}
	}
	return a
}

// staleRead describes a read that misses a chosen slot, or returns "". It tries a learner with each of the views; a
// view is the configuration that a node knows, as of the slot view.at.
//
// A read needs replies from a read quorum of the learner's configuration, of disks that have promised nothing in a
// later one. Until the configuration has begun (taken over from the previous one), it also needs a read quorum of the
// previous one. The read waits for the highest slot in the replies. It also waits for the view's own slot, because the
// replies may be older than the news that the configuration has begun.
func (m *ballotModel) staleRead(a readReplies, views []view) string {
	for _, v := range views {
		if v.at >= int(a.chosen) && m.bug != readsBelowAt {
			continue
		}
		c := m.configs[v.config]
		var behind, notInLaterConfig set
		for d := range m.listed(c).members() {
			if a.highest[d] < a.chosen {
				behind |= singleton(d)
			}
			if int(a.promisedConfig[d]) <= c.number || m.bug == boundIgnoredByReads {
				notInLaterConfig |= singleton(d)
			}
		}
		if c.canRead(behind&notInLaterConfig) && (v.begun || m.configs[c.predecessor].canRead(behind)) {
			return fmt.Sprintf("a read in configuration %d at %v misses slot %d", v.config, behind, a.chosen)
		}
	}
	return ""
}
