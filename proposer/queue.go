package proposer

import (
	"slices"
	"strings"

	"paxos/paxos"
)

const (
	maxSessions   = 4096     // sessions whose latest attempt is remembered
	maxRetries    = 16       // extra waiters per pending command
	batchCapacity = 256      // commands preallocated for a slot
	largeCommand  = 64 << 10 // bytes from which other commands of the same sender may overtake a command
)

// attempts remembers each session's latest Propose, so that late duplicates can be dropped. Otherwise a command
// could be chosen after we told its sender that it was not applied. Messages that a person sends as JSON have attempt 0
// and are not tracked. Nothing is stored on disk: a duplicate cannot arrive after a restart, because its connection
// ends with the process.
type attempts struct {
	latest map[paxos.SessionID]attempt
	count  int
}

// attempt is what attempts remembers of one session's latest Propose.
type attempt struct {
	number    paxos.Number
	lastLarge paxos.Number // the number of the latest attempt that was not small (Propose.IsSmall)
	lastUsed  int          // attempts.count at the time; the lowest is evicted first
	// from sent the attempt, and to is where it was forwarded. Both are "" if it was not forwarded.
	from, to paxos.NodeID
}

// forward records that a session's latest attempt goes on to another proposer.
func (a *attempts) forward(session paxos.SessionID, from, to paxos.NodeID) {
	latest := a.latest[session]
	latest.from, latest.to = from, to
	a.latest[session] = latest
}

// refusalTarget returns the node to which a proposer's refusal must be forwarded, or "". That is the sender of the
// session's latest attempt, if that attempt was forwarded to the refusing proposer.
func (a *attempts) refusalTarget(from paxos.NodeID, m paxos.Refused) paxos.NodeID {
	if len(m.Commands) == 0 {
		return ""
	}
	if latest := a.latest[m.Commands[0].Session]; latest.to == from && m.Attempt <= latest.number {
		return latest.from
	}
	return ""
}

// isStaleElseRecord reports whether m must be dropped, and otherwise records it. A session numbers its Propose messages
// in Attempt. m is stale if it is a duplicate, or if a later attempt has arrived first. There is one exception: a small
// message may overtake a large one, so a large m is stale only after another large attempt.
func (a *attempts) isStaleElseRecord(m paxos.Propose) bool {
	if m.Attempt == 0 || len(m.Commands) == 0 {
		return false
	}
	session := m.Commands[0].Session
	latest, isSmall := a.latest[session], m.IsSmall()
	if m.Attempt <= latest.lastLarge || isSmall && m.Attempt <= latest.number {
		return true
	}
	if !isSmall {
		latest.lastLarge = m.Attempt
	}
	if a.latest == nil {
		a.latest = map[paxos.SessionID]attempt{}
	}
	a.count++
	a.latest[session] = attempt{number: max(latest.number, m.Attempt), lastLarge: latest.lastLarge, lastUsed: a.count}
	if len(a.latest) > maxSessions {
		a.forgetOldest()
	}
	return false
}

func (a *attempts) forgetOldest() {
	var oldest paxos.SessionID
	used := a.count
	for session, latest := range a.latest {
		if latest.lastUsed < used {
			oldest, used = session, latest.lastUsed
		}
	}
	delete(a.latest, oldest)
}

// queue holds the commands that wait for a slot, in two FIFO flows per sender: for small and for large commands. The
// flow that has been served the fewest bytes goes next, so a heavy sender does not delay a light one (P. Goyal, H. Vin
// and H. Cheng, Start-Time Fair Queueing, 1997).
//
// A new flow starts its count of served bytes at the level that the other flows have reached, or it would go first for
// too long. The paper calls that level the virtual time.
type queue struct {
	flows   []*flow // only non-empty ones
	served  int     // the virtual time: the highest count that a flow had when a command was taken from it
	count   int     // commands
	bytes   int
	pending map[paxos.CommandName]bool     // commands that are queued or in flight
	retries map[paxos.CommandName][]waiter // later waiters for a pending command
}

// retriesOf returns the waiters that sent a command again while it was pending. They get the same
// reply as the first.
func (q *queue) retriesOf(name paxos.CommandName) []waiter {
	if len(q.retries) == 0 {
		return nil // the common case
	}
	return q.retries[name]
}

func (q *queue) isPending(name paxos.CommandName) bool { return q.pending[name] }

func (q *queue) forget(name paxos.CommandName) {
	delete(q.pending, name)
	delete(q.retries, name)
}

// flow holds the queued commands of one sender, either the small or the large ones, in the order of arrival.
type flow struct {
	sender   paxos.NodeID
	large    bool
	messages []message
	count    int // commands
	bytes    int
	served   int // bytes; a new flow starts at queue.served
}

// dueAt returns the virtual time at which the flow's first command is due. A large command's size counts in advance, so
// a lease renewal does not wait for one large command of every sender.
func (f *flow) dueAt() int {
	if f.large {
		return f.served + f.messages[0].commands[0].Size()
	}
	return f.served
}

// message holds the commands of one Propose that are still queued. Do not modify the commands: the sender still
// uses the slice's array.
type message struct {
	commands []paxos.Command
	waiter   waiter
}

// flowOf returns a sender's flow, or a new one. Each HTTP request made directly to this proposer has its own sender
// id, which begins with paxos.LocalPrefix. All these requests share one flow.
func (q *queue) flowOf(sender paxos.NodeID, large bool) *flow {
	if strings.HasPrefix(string(sender), paxos.LocalPrefix) {
		sender = paxos.LocalPrefix
	}
	for _, f := range q.flows {
		if f.sender == sender && f.large == large {
			return f
		}
	}
	return &flow{sender: sender, large: large, served: q.served}
}

// hasRoom reports whether sender may queue more commands. The sender's queued and new commands together must not
// exceed the queue's free space. So one sender can fill only about half of the queue (A. Choudhury and E. Hahne,
// Dynamic Queue Length Thresholds for Shared-Memory Packet Switches, 1998). An empty queue takes any one message.
func (q *queue) hasRoom(sender paxos.NodeID, more []paxos.Command, maxCommands, maxBytes int) bool {
	if q.count == 0 {
		return true
	}
	small, large := q.flowOf(sender, false), q.flowOf(sender, true)
	bytes := small.bytes + large.bytes
	for i := range more {
		bytes += more[i].Size()
	}
	return small.count+large.count+len(more) <= maxCommands-q.count && bytes <= maxBytes-q.bytes
}

func (q *queue) len() int { return q.count }

// push queues commands for w. If a command is already pending, it only adds w to the retries.
func (q *queue) push(commands []paxos.Command, w waiter) {
	if q.pending == nil {
		q.pending, q.retries = map[paxos.CommandName]bool{}, map[paxos.CommandName][]waiter{}
	}
	// added has the commands that are not pending yet. It shares the sender's slice until a command must be left out.
	added := commands
	for i := range commands {
		c := &commands[i]
		isPending := q.pending[c.Name()]
		if retries := q.retries[c.Name()]; isPending && len(retries) < maxRetries && !slices.Contains(retries, w) {
			q.retries[c.Name()] = append(retries, w)
		}
		switch {
		case isPending && len(added) == len(commands):
			added = slices.Clone(commands[:i])
		case !isPending:
			q.pending[c.Name()] = true
			if len(added) < len(commands) {
				added = append(added, *c)
			}
		}
	}
	// Each run of small or of large commands goes to its flow.
	for len(added) > 0 {
		n := 1
		for n < len(added) && isLarge(&added[n]) == isLarge(&added[0]) {
			n++
		}
		q.append(added[:n], w)
		added = added[n:]
	}
}

func isLarge(c *paxos.Command) bool { return len(c.Body) >= largeCommand }

// append adds commands that are all small or all large to their flow.
func (q *queue) append(commands []paxos.Command, w waiter) {
	f, bytes := q.flowOf(w.sender, isLarge(&commands[0])), 0
	for i := range commands {
		bytes += commands[i].Size()
	}
	if f.count == 0 {
		q.flows = append(q.flows, f)
	}
	f.messages = append(f.messages, message{commands, w})
	f.count += len(commands)
	f.bytes += bytes
	q.count += len(commands)
	q.bytes += bytes
}

// take removes and returns up to n commands whose total size is at most bytes. It takes the first command even if that
// command alone exceeds the limit.
func (q *queue) take(n, bytes int) ([]paxos.Command, []waiter) {
	capacity := min(n, q.count, batchCapacity)
	commands, waiters := make([]paxos.Command, 0, capacity), make([]waiter, 0, capacity)
	for len(commands) < n && q.count > 0 {
		f := slices.MinFunc(q.flows, func(a, b *flow) int { return a.dueAt() - b.dueAt() })
		m := &f.messages[0]
		size := m.commands[0].Size()
		if len(commands) > 0 && size > bytes {
			break
		}
		bytes -= size
		commands, waiters = append(commands, m.commands[0]), append(waiters, m.waiter)
		q.pop(f, size)
	}
	return commands, waiters
}

// pop removes the first command of f, which has the given size.
func (q *queue) pop(f *flow, size int) {
	m := &f.messages[0]
	if m.commands = m.commands[1:]; len(m.commands) == 0 {
		*m = message{} // release the commands: the array of f.messages may live long
		f.messages = f.messages[1:]
	}
	q.served = max(q.served, f.served)
	f.served += size
	f.count--
	f.bytes -= size
	q.count--
	q.bytes -= size
	if f.count == 0 {
		q.flows = slices.DeleteFunc(q.flows, func(other *flow) bool { return other == f })
	}
}
