package learners

import (
	"time"

	"paxos/internal/store"
)

// FindLocally looks up many keys in one state of the learner in this process, which costs far less than a Query for
// each. It stores the results in keys. It reports false if this node prefers another learner, or if the lookup fails.
// The caller must then leave keys alone, and use Query, which tries the other learners and explains a failure.
func (c *Client) FindLocally(read store.Read, keys []store.KeyRead) (store.Source, bool) {
	ranking := c.ranking()
	l := ranking.choose(nil)
	if l == nil {
		return store.Source{}, false
	}
	own := c.ownReader(l)
	if own == nil {
		return store.Source{}, false
	}
	if read.Timeout = c.node.Timeout(read.Timeout); len(ranking.learners) > 1 {
		read.Timeout = max(read.Timeout/2, time.Millisecond) // as in ask, leave half of the time for the other learners
	}
	preempt := c.beginRequest(l)
	defer l.endRequest()
	source, err := own.Find(preempt, read, keys)
	if err == nil {
		c.served.Of(string(l.id)).Add(len(keys))
	} else if preempt.Err() == nil && !mayBeHealthy(err) && conditionOf(err) != working {
		c.demote(l, conditionOf(err))
	}
	return source, err == nil
}
