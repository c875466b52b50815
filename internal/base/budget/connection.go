package budget

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Each connection needs a file from the account Budget.Files, and memory from Budget.Open or Budget.Loan. Loan is
// memory that is set aside for the learner's state, and lent to connections until the state needs it. A connection for
// which there is no room is called surplus. To cut a connection is to close it and reclaim its memory.

// surplusTimeout is how long a surplus connection that sends nothing may keep other connections waiting.
const surplusTimeout = 100 * time.Millisecond

// Port admits the connections of one listener. When the process has no files or memory left for callers, a port still
// admits a few surplus connections. On those, a server must serve only peers, probes and renewals.
type Port struct {
	budget Budget
	// open counts the connections within the port's limit, and surplus counts its surplus connections.
	open, surplus *Account
}

// NewPort returns a port that admits at most limit connections. Further connections wait. But while users are
// connected, further connections are surplus, so that the port learns whose they are (users.go).
func (b *Budget) NewPort(limit int) *Port {
	return &Port{*b, NewAccount(Sizes{Size: int64(limit)}), NewAccount(Sizes{Size: b.surplusPerPort})}
}

// Count returns the number of open connections.
func (p *Port) Count() int64 { return p.open.Status().Held }

// Connection holds the reservations of an accepted connection. A nil connection is never surplus.
type Connection struct {
	port    *Port
	link    Link
	hasRoom atomic.Bool
	user    atomic.Pointer[string] // nil unless the connection is listed in userConnections

	mu       sync.Mutex
	released bool
	hasSlot  bool // portSlot is held
	// portSlot and surplus are held in the port's two accounts, and file and memory in the budget's.
	portSlot, file, memory, surplus Hold
}

// ConnectionOf returns the reservations of a connection from httpio.LimitConnections, and nil for any other.
func ConnectionOf(conn any) *Connection {
	if counted, ok := conn.(interface{ Held() *Connection }); ok {
		return counted.Held()
	}
	return nil
}

// Admit waits until the port can take a connection, and fails only if ctx ends. If the learner's state later needs the
// connection's memory, cut is called to close it. The caller must call c.Release, even after an error.
func (p *Port) Admit(ctx context.Context, c *Connection, caller string, cut func()) error {
	c.port, c.link.Cut, c.file.Caller, c.memory.Caller = p, cut, caller, caller
	c.portSlot.Account, c.file.Account, c.surplus.Account = p.open, p.budget.Files, p.surplus
	for shared := p.budget.derived; !c.hasSlot && ctx.Err() == nil && (shared == nil || shared.users.isEmpty()); {
		c.hasSlot = c.portSlot.Reserve(ctx, 1, time.Second) == nil
	}
	for ctx.Err() == nil {
		if !c.IsSurplus() || c.surplus.Reserve(ctx, 1, surplusTimeout) == nil {
			return nil
		}
	}
	return ErrBusy
}

// IsSurplus tries to find room for the connection in the callers' share, and reports whether it still has none.
func (c *Connection) IsSurplus() bool {
	if c == nil || c.hasRoom.Load() {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hasSlot = c.hasSlot || !c.released && c.portSlot.Try(1)
	switch {
	case c.released, c.hasRoom.Load(), !c.hasSlot, !c.file.Try(1):
	case c.takeMemory():
		c.hasRoom.Store(true)
		c.surplus.Release()
	default:
		c.file.Release()
	}
	return !c.hasRoom.Load()
}

// FirstTimeout returns how long to wait for the connection's first byte. That is the argument normal, or surplusTimeout
// for a surplus connection if the port already has more than half of the surplus connections that it admits.
func (c *Connection) FirstTimeout(normal time.Duration) time.Duration {
	if !c.IsSurplus() {
		return normal
	}
	if limit, free := c.port.surplus.Room(); free < limit/2 {
		return surplusTimeout
	}
	return normal
}

// takeMemory reserves the connection's memory, and reports whether it did. The first connections use up to 2/8 of
// Budget.Open, so they are never cut. Later ones borrow from Budget.Loan. The last ones use more of Open, but leave
// room for calls.
func (c *Connection) takeMemory() bool {
	take := func(from *Account, link *Link, eighths int64) bool {
		c.memory.Account, c.memory.Link = from, link
		return c.memory.tryWithin(ConnectionBytes, eighths)
	}
	b := &c.port.budget
	return take(b.Open, nil, 2) || take(b.Loan, &c.link, 8) || take(b.Open, nil, connectionEighths)
}

// connectionEighths is how much of Budget.Open, in eighths, connections may fill.
const connectionEighths = 7

// Release releases everything. It may be called again.
func (c *Connection) Release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if user := c.user.Load(); user != nil {
		c.port.budget.derived.users.remove(*user, c)
	}
	c.released = true
	for _, h := range [...]*Hold{&c.memory, &c.file, &c.surplus, &c.portSlot} {
		h.Release()
	}
}

// MaxConnections returns how many connections fit, at all ports together, while the state is empty.
func (b *Budget) MaxConnections() int64 {
	files, _ := b.Files.Room()
	open, _ := b.Open.Room()
	return min(files, (open/8*connectionEighths+b.derived.loan.Load())/ConnectionBytes)
}

// fewConnections is a margin for connections that come and go.
const fewConnections = 8

// LimitsConnections reports whether the account a is about to limit new connections: it has room for few more, or none.
func (b *Budget) LimitsConnections(a *Account) bool {
	limit, free := a.Room()
	if a == b.Open {
		_, loan := b.Loan.Room()
		return max(free-limit/8*(8-connectionEighths), 0)+loan < fewConnections*ConnectionBytes
	}
	return a == b.Files && free < fewConnections
}

// Lacks returns what the process lacks to serve one more connection: "files", "memory", or "" for nothing.
func (b *Budget) Lacks() string {
	limit, open := b.Open.Room()
	_, loan := b.Loan.Room()
	if _, files := b.Files.Room(); files == 0 {
		return "files"
	} else if open-limit/8*(8-connectionEighths) < ConnectionBytes && loan < ConnectionBytes {
		return "memory"
	}
	return ""
}

// TryOpen reserves n bytes of Open, or else of Loan, for an empty hold. It reports whether it did. If the hold's
// caller is a user, it may close connections of a heavier user.
func (b *Budget) TryOpen(h *Hold, n int64) bool {
	return b.TryFairly(h.Caller, func() bool {
		if h.Account = b.Open; h.Try(n) {
			return true
		}
		h.Account = b.Loan
		return h.tryWithin(n, 8)
	})
}

// SetState resizes Loan for a learner's state of this size. It closes connections that have borrowed memory until the
// remaining loans fit.
func (b *Budget) SetState(bytes int64) {
	a := b.Loan
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sizes.Size = max(b.derived.loan.Load()-bytes, 0)
	excess := a.main - a.sizes.Size
	for h := range a.linkedHolds {
		if excess <= 0 {
			return
		}
		excess -= h.main
		go h.Link.Cut()
	}
}
