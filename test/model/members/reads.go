package members

import "fmt"

// answers are the replies that all disks would send to a read at one moment. Later replies only have higher slots and
// bounds.
type answers struct {
	chosen  int8           // the highest chosen slot: the read must wait for it
	highest [maxDisks]int8 // the highest slot that the disk accepted
	bound   [maxDisks]int8 // the number of the configuration of its promise
}

func (m *ballotModel) answers(s *ballotState) answers {
	var a answers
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
		return answers{}
	}
	for d, b := range s.promised {
		if b >= 0 {
			a.bound[d] = int8(m.configOf(int(b)).number)
		}
	}
	return a
}

// staleRead looks for a learner whose read misses a chosen slot. A read needs Read disks of a configuration of
// which none is bound above it and, if that has not begun, Read disks of the one before. It waits for the highest
// slot that they tell, and for At: the answers may be older than the news that the configuration has begun.
func (m *ballotModel) staleRead(a answers, views []view) string {
	for _, v := range views {
		if v.at >= int(a.chosen) && m.bug != readsBelowAt {
			continue
		}
		c := m.configs[v.config]
		var behind, unbound set
		for d := range m.listed(c).members() {
			if a.highest[d] < a.chosen {
				behind |= only(d)
			}
			if int(a.bound[d]) <= c.number || m.bug == boundIgnoredByReads {
				unbound |= only(d)
			}
		}
		if c.canRead(behind&unbound) && (v.begun || m.configs[c.before].canRead(behind)) {
			return fmt.Sprintf("a read in configuration %d at %v misses slot %d", v.config, behind, a.chosen)
		}
	}
	return ""
}
