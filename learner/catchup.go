package learner

import (
	"slices"

	"paxos/paxos"
)

const (
	maxBackoff    = 8 // the longest interval between two pulls, in multiples of PullTicks
	pullsToAskAll = 2 // one to another learner, and one to the acceptors
)

// catchUp decides when and whom to ask for missing slots. The handlers are in pull.go.
//
// Learn messages are the fast path, but they can be lost. A learner that makes no progress therefore pulls the missing
// slots: as chosen entries from another learner, or as votes from the acceptors. It asks all acceptors for digests, but
// only one node at a time for values, so that each value crosses the network once.
type catchUp struct {
	links    paxos.Links // tells how busy the connection to each node is
	interval int         // Config.PullTicks

	stalledTicks int  // ticks since the last slot was applied
	behindTicks  int  // ticks in that time during which the next slot was known to exist
	attempts     int  // pulls since the last slot was applied
	behindPulls  int  // those of them that were made while the next slot was known to exist
	answered     bool // a requested page has arrived since the last slot was applied

	pulls         map[paxos.NodeID]pageRequest // the page (batch of slots) requested from each node
	page          pageRequest                  // the latest request for values
	peer          int                          // rotates through the other learners
	acceptorFloor paxos.Slot                   // an acceptor has truncated the slots below this one
}

// pageRequest is a CatchUp that has no answer yet.
type pageRequest struct {
	paxos.Request
	first  paxos.Slot
	chosen bool // that slot is known to be chosen
}

func (c *catchUp) noteProgress() {
	c.stalledTicks, c.behindTicks, c.attempts, c.behindPulls, c.answered = 0, 0, 0, 0, false
}

// tick counts a tick. isBehind says that the next slot is known to exist.
func (c *catchUp) tick(isBehind bool) {
	if c.stalledTicks++; isBehind {
		c.behindTicks++
	}
}

// hasAskedAll reports whether both another learner and the acceptors have been asked since the last slot was applied.
func (c *catchUp) hasAskedAll() bool { return c.attempts >= pullsToAskAll }

// isDue reports whether to pull now. After hasAskedAll, it backs off while no node answers, because repeated requests
// for a large page would only delay the reply. It also backs off in an idle cluster, where the learner has pulled for a
// while and has heard of no slot that it lacks. When it backs off, it pulls after 1, 2, 4 and 8 intervals, and then
// every maxBackoff intervals.
func (c *catchUp) isDue(isBehind bool) bool {
	if c.behindTicks == c.interval {
		return true // a new slot ends the idle backoff
	}
	n := c.stalledTicks / c.interval
	idle := n > maxBackoff && !isBehind
	return c.stalledTicks%c.interval == 0 &&
		(!c.hasAskedAll() || c.answered && !idle || n&(n-1) == 0 || n%maxBackoff == 0)
}

// nextSource returns the learner to pull from, or "" for the acceptors. The two alternate, so that neither a dead
// learner nor a lost vote blocks progress.
func (c *catchUp) nextSource(learners []paxos.NodeID) paxos.NodeID {
	if c.behindTicks > 0 {
		c.behindPulls++
	}
	if c.attempts++; len(learners) == 0 || c.attempts%2 == 0 {
		return ""
	}
	c.peer++
	return learners[c.peer%len(learners)]
}

func (c *catchUp) newRequest(to paxos.NodeID, first paxos.Slot, now int) pageRequest {
	return pageRequest{Request: c.links.NewRequest(to, now), first: first}
}

// awaitsVotes reports whether an acceptor's answer to the last pull is still to come.
func (c *catchUp) awaitsVotes(id paxos.NodeID, now int) bool {
	return c.links.Expects(c.pulls[id].Request, now)
}

// awaitsFirstVotes reports whether the acceptors were asked only once for the missing slot, and an answer is still to
// come. Later pulls do not count, because an acceptor that hangs always owes an answer.
func (c *catchUp) awaitsFirstVotes(acceptors []paxos.NodeID, now int) bool {
	return c.behindPulls == pullsToAskAll &&
		slices.ContainsFunc(acceptors, func(id paxos.NodeID) bool { return c.awaitsVotes(id, now) })
}

// isPageUseful reports whether the requested page is known to have values: its first slot is chosen, or its link is
// busy delivering.
func (c *catchUp) isPageUseful() bool { return c.page.chosen || c.links.To(c.page.To).IsBusy() }

// awaitsPage reports whether a requested page is still expected, so that no other node should be asked for values.
// fromLearner says that the page was requested from a learner, not from an acceptor. A routine pull, whose page is not
// known to have values, may have gone to a learner that hangs, so it delays other requests for two intervals at most.
func (c *catchUp) awaitsPage(fromLearner bool, now int) bool {
	isNew := now-c.page.Tick < 2*c.interval
	if link := c.links.To(c.page.To); fromLearner && (link.IsBusy() || isNew && link.Losses != 0) {
		return true // even if a stream has opened since the request, which Expects would take for a loss
	}
	return c.links.Expects(c.page.Request, now) && (c.isPageUseful() || isNew)
}

// matchPull reports whether a page answers the latest pull from its sender, and if so clears that request.
// A late or duplicate reply must not start a second chain of pages.
func (c *catchUp) matchPull(from paxos.NodeID, first paxos.Slot) bool {
	asked, ok := c.pulls[from]
	if !ok || asked.first != first {
		return false
	}
	delete(c.pulls, from)
	c.answered = true
	return true
}

// matchPage reports whether a page answers the latest request for values, and if so clears that request.
func (c *catchUp) matchPage(from paxos.NodeID, first paxos.Slot) bool {
	if c.page.To != from || c.page.first != first {
		return false
	}
	c.page, c.answered = pageRequest{}, true
	return true
}
