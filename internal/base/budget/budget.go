// Package budget divides the memory, files and processors of a process, and lets callers take turns for their share.
//
// SharesOf computes all shares. An Account manages one share, a Hold is one reservation in an account, and a Ticket has
// the holds of one request. The package only counts: it allocates no buffer, and knows no API.
package budget

import (
	"cmp"
	"sync/atomic"
)

// The estimated memory of a long-lived connection or call, in bytes: its stacks, its buffers, and a small request with
// its answer.
const (
	ConnectionBytes = 32 << 10
	CallBytes       = 16 << 10 // of one call on a connection that carries many
	// FreeBytes is the size up to which a request or an answer needs no reservation, so probes, renewals and small puts
	// never wait.
	FreeBytes = 16 << 10
	// smallBytes is the largest reservation that may use the spare part of Budget.Memory.
	smallBytes = 256 << 10
)

// Limits are the resources that a process may use. Zero stands for an unknown limit.
type Limits struct {
	Memory     int64 // bytes
	Files      int64
	Processors int
}

// Shares are the parts of a process's memory, in bytes.
type Shares struct {
	// State is the limit on the learner's state. It is budgeted twice, because writing a snapshot keeps the old state
	// alive, and fetching one builds a second state. At other times, the second share holds garbage.
	State   int64
	Callers int64 // requests and answers
	Open    int64 // connections, calls and watchers
	Loan    int64 // extra room for Open, taken from State's second share; it shrinks as the state grows
	Session int64 // commands that a client service has in flight
	Leader  int64 // commands that wait at a leader
	Link    int64 // messages that wait for a peer; the queues of all peers share their values
}

// SharesOf divides the memory of a process. From 256 MiB on, at least 56 MiB remain for the journal and the runtime.
// If the memory is unknown, State is 0, and the other shares are those of 2 GiB.
func SharesOf(memory int64) Shares {
	s := Shares{State: max((memory-128<<20)/3, memory/16)}
	memory = cmp.Or(memory, defaultMemory)
	s.Callers, s.Open = min(memory/8, maxCallerBytes), memory/8
	s.Loan = max((memory-128<<20)/3-garbageBytes, 0)
	s.Session = min(max(memory/64, 8<<20), 56<<20)
	s.Leader = 2 * s.Session
	s.Link = min(max(memory/16, 16<<20), 64<<20)
	return s
}

// defaultMemory is assumed if the memory limit is unknown.
const defaultMemory = 2 << 30

// garbageBytes is the part of the second share of Shares.State that is left for garbage, and never lent.
const garbageBytes = 64 << 20

// maxPorts is how many listeners a machine can have.
const maxPorts = 7

// maxCallerBytes has room for the largest answer. More would only lengthen queues.
const maxCallerBytes = 512 << 20

// Budget holds the accounts from which callers reserve a process's resources. The zero value has no limits.
//
// Open is separate from Memory because a connection may stay open for days, so a request could wait for its bytes in
// vain.
type Budget struct {
	Shares     Shares   // as computed at the start
	Memory     *Account // bytes of requests and answers
	Open       *Account // bytes of connections, calls and watchers
	Loan       *Account // extra room for Open; see SetState
	Files      *Account // connections
	Processors *Account // turns at a processor, for large reads
	Exports    *Account // readers of the whole state; each keeps an old state alive

	surplusPerPort int64 // connections that each listener admits beyond the limits, for peers and probes
	derived        *derivedLimits
}

// derivedLimits holds what the copies of a Budget share beside its accounts: the values that change with the limits,
// the users' connections, and the tenants' processor time.
type derivedLimits struct {
	users    userConnections
	tenants  tenantPacer
	hasState bool
	loan     atomic.Int64 // Shares.Loan
	// largestAnswer is the most memory that one answer may take, if no other is in progress. It then uses the second
	// share of Shares.State too.
	largestAnswer atomic.Int64
}

// New returns the budget of a process. hasState is true if the process runs a learner. Otherwise callers get twice
// their share.
func New(l Limits, hasState bool) Budget {
	s, files := sharesFor(l.Memory, hasState), filesFor(l)
	b := Budget{
		Shares:         s,
		Memory:         NewAccount(Sizes{Size: s.Callers, Spare: s.Callers / 8, Small: smallBytes}),
		Open:           NewAccount(Sizes{Size: s.Open, Spare: s.Open / 8}),
		Loan:           NewAccount(Sizes{}),
		Files:          NewAccount(Sizes{}),
		Processors:     NewAccount(Sizes{Size: int64(max(1, l.Processors/2))}),
		Exports:        NewAccount(Sizes{Size: 1}),
		surplusPerPort: max(min(files/8/maxPorts, s.Open/16/ConnectionBytes), 8),
		derived:        &derivedLimits{hasState: hasState},
	}
	b.derived.users.byUser = map[string]map[*Connection]struct{}{}
	b.derived.tenants = tenantPacer{processors: max(1, l.Processors), byUser: map[string]*tenantAccount{}}
	b.Resize(l)
	return b
}

// Resize resizes the callers' accounts for new limits. The shares Session, Leader and Link keep their initial sizes.
func (b *Budget) Resize(l Limits) {
	derived := b.derived
	s, files := sharesFor(l.Memory, derived.hasState), filesFor(l)
	b.Memory.Resize(s.Callers)
	b.Open.Resize(s.Open)
	b.Files.Resize(max(files-maxPorts*b.surplusPerPort, files/2))
	derived.loan.Store(s.Loan)
	derived.largestAnswer.Store(s.Callers + SharesOf(cmp.Or(l.Memory, defaultMemory)).State)
	if !derived.hasState {
		b.SetState(0)
	}
}

func sharesFor(memory int64, hasState bool) Shares {
	s := SharesOf(memory)
	if !hasState {
		s.State, s.Callers, s.Open = 0, min(2*s.Callers, maxCallerBytes), 2*s.Open
	}
	return s
}

// filesFor returns how many files the connections may use. It leaves some to the journal, snapshots and peers.
func filesFor(l Limits) int64 {
	files := cmp.Or(l.Files, 1<<20)
	return files - min(files/4, 1024)
}
