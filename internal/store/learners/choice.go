package learners

import (
	"context"
	"hash/crc32"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"paxos/internal/node/serve"
	"paxos/internal/store/storeio"
	"paxos/internal/wire/calls"
	"paxos/paxos"
)

// This file chooses the learner for every read, watch, wait, login and query. A node ranks the learners in a fixed
// order, near ones first. Among the learners in the best condition (working, lagging or silent), it asks the first. So
// it stays with one learner while that works, and client services stay spread over the learners after a restart.
//
// A failed request, or a death reported by gossip, worsens a learner's condition at once. Only a probe, a test read by
// the learner's monitor goroutine, improves the condition, so no user's request is risked on a failed learner.

// probeEvery is the pause between two probes of a learner. A learner that works is probed only while requests to it are
// open, because a watch or a wait cannot tell a quiet store from a learner that is frozen or cut off.
const probeEvery = time.Second

// These are a learner's conditions, from the best to the worst. A silent learner does not answer at all.
const (
	working int32 = iota
	lagging       // it answers, but has no quorum or is behind; it may still serve stale reads
	silent
)

// conditionOf returns what the result of an attempt shows about a learner.
func conditionOf(err error) int32 {
	switch {
	case err == nil:
		return working
	case serve.CodeOf(err) == "":
		return silent
	case statusOf(err) >= http.StatusInternalServerError:
		return lagging
	}
	return working
}

func statusOf(refusal error) int { return storeio.Problem(refusal).Status }

// learner is a learner at one address.
type learner struct {
	id      paxos.NodeID
	address string
	stream  calls.Address
	dead    bool // in gossip; guarded by Client.mu

	condition atomic.Int32
	open      atomic.Int64 // the number of open requests, watches and waits
	preempt   atomic.Pointer[preemption]
	monitored atomic.Bool
	wake      chan struct{} // asks the monitor for a probe at once
}

// preemption is a context that is cancelled when the open requests should leave a learner for a better one.
type preemption struct {
	context.Context
	cancel context.CancelFunc
}

func newPreemption() *preemption {
	ctx, end := context.WithCancel(context.Background())
	return &preemption{ctx, end}
}

// ranking lists the learners in the order in which this node prefers them. It is rebuilt when the address book, the
// configuration or this node's cluster changes. The last three fields record from which of these it was built.
type ranking struct {
	learners      []*learner
	members       int      // how many of the first learners are members; the rest are still joining
	own           *learner // this machine's learner; nil if it is not a member
	changed       <-chan struct{}
	configuration *paxos.Configuration
	cluster       paxos.Lineage
}

// choose returns the learner to ask next, or nil if all have been tried.
func (r *ranking) choose(tried []*learner) (best *learner) {
	bestCondition := silent + 1
	for i, l := range r.learners {
		condition := l.condition.Load()
		if i >= r.members {
			condition = max(condition, lagging)
		}
		if condition < bestCondition && !slices.Contains(tried, l) {
			best, bestCondition = l, condition
		}
	}
	return best
}

func (c *Client) isCurrent(r *ranking) bool {
	return r.learners != nil && r.changed == c.book.Changed() && r.configuration == c.node.Loop.Configuration() &&
		r.cluster == c.dialer.Lineage()
}

// ranking returns the current ranking, and rebuilds it if it is out of date. It then closes the streams to the learners
// that are no longer listed, and demotes those that gossip newly reports as dead.
func (c *Client) ranking() *ranking {
	if r := c.ranked.Load(); c.isCurrent(r) {
		return r
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.ranked.Load()
	if c.isCurrent(old) {
		return old
	}
	r := c.rank()
	for _, l := range old.learners {
		if !slices.Contains(r.learners, l) {
			l.stream.Close()
		}
	}
	for _, l := range r.learners {
		wasDead := l.dead
		if l.dead = c.IsDead != nil && c.IsDead(l.id); l.dead && !wasDead {
			c.demote(l, silent) // gossip may be wrong: then the probe promotes the learner again
		}
	}
	c.ranked.Store(r)
	return r
}

// rank builds a ranking. First comes the learner of this machine, or else the learners on this host, which save a round
// trip. The other members follow, in an order that depends on this node's id.
func (c *Client) rank() *ranking {
	r := &ranking{changed: c.book.Changed(), configuration: c.node.Loop.Configuration(), cluster: c.dialer.Lineage()}
	configuration := c.node.Configuration() // read after r's fields, so no change is missed
	members := configuration.Learners
	if !configuration.Complete() {
		members = configuration.Before.Learners
	}
	first := slices.Index(members, c.node.Settings.ID.Neighbour(paxos.LearnerRole))
	hasOwn := first >= 0
	if !hasOwn {
		first = int(crc32.ChecksumIEEE([]byte(c.node.Settings.ID))) % len(members)
	}
	var near, far, joining []*learner
	self := c.book.Addresses(c.node.Settings.ID)
	for _, id := range paxos.Union(members[first:], members[:first], configuration.Learners) {
		for _, address := range c.book.Addresses(id) {
			switch l := c.learnerAt(id, address, r.cluster); {
			case !slices.Contains(members, id):
				joining = append(joining, l)
			case hasOwn && id == members[first], !hasOwn && sameHost(self, address):
				near = append(near, l)
			default:
				far = append(far, l)
			}
		}
	}
	if hasOwn && len(near) > 0 {
		r.own = near[0]
	}
	r.learners, r.members = slices.Concat(near, far, joining), len(near)+len(far)
	return r
}

// sameHost reports whether address names the same host as one of list. It resolves no names.
func sameHost(list []string, address string) bool {
	host := address[:strings.LastIndexByte(address, ':')+1]
	return slices.ContainsFunc(list, func(a string) bool { return strings.HasPrefix(a, host) })
}

// learnerAt returns the record of the learner with this id and address. It reuses the record in the current ranking,
// with its open stream, or else makes a new one. A stream checks its peer's cluster only when it opens. So if this
// node's cluster has changed since the ranking was made, usually from none to its first, no record is reused.
func (c *Client) learnerAt(id paxos.NodeID, address string, cluster paxos.Lineage) *learner {
	current := c.ranked.Load()
	for _, l := range current.learners {
		if l.id == id && l.address == address && current.cluster == cluster {
			return l
		}
	}
	l := &learner{id: id, address: address, stream: c.streamTo(address), wake: make(chan struct{}, 1)}
	l.preempt.Store(newPreemption())
	return l
}

// beginRequest counts a request to l as open until l.endRequest is called. The request should end when the returned
// context ends.
func (c *Client) beginRequest(l *learner) context.Context {
	l.open.Add(1)
	c.startMonitor(l)
	return l.preempt.Load().Context
}

func (l *learner) endRequest() { l.open.Add(-1) }

// demote records a failure. The request may have caused it, by a tiny timeout for example, so a probe follows at once.
func (c *Client) demote(l *learner, condition int32) {
	if l.condition.CompareAndSwap(working, condition) {
		c.probeNow(l)
	}
}
