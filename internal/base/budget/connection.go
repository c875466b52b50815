package budget

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// surplusTimeout is how long a silent connection may keep others waiting for a surplus place.
const surplusTimeout = 100 * time.Millisecond

// Port admits the connections of one listener. When the callers' share is full, it admits a few surplus connections of
// its own, on which a server must serve only peers, probes and renewals.
type Port struct {
	budget        Budget
	open, surplus *Account
}

// NewPort returns a port that has at most so many connections.
func (b *Budget) NewPort(most int) *Port {
	return &Port{*b, NewAccount(Terms{Size: int64(most)}), NewAccount(Terms{Size: b.surplus})}
}

// Count returns the number of open connections.
func (p *Port) Count() int64 { return p.open.Status().Held }

// Connection is what an accepted connection holds. A nil connection is never surplus.
type Connection struct {
	port    *Port
	link    Link
	hasRoom atomic.Bool

	mu                           sync.Mutex
	released                     bool
	place, file, memory, surplus Hold
}

// ConnectionOf returns what a connection of httpbase.LimitConnections holds, and nil for any other.
func ConnectionOf(conn any) *Connection {
	if counted, ok := conn.(interface{ Held() *Connection }); ok {
		return counted.Held()
	}
	return nil
}

// Admit waits until the port can take a connection, and fails only if ctx ends. It may call cut later, if the state
// needs the connection's memory. The connection must be released in any case.
func (p *Port) Admit(ctx context.Context, c *Connection, caller string, cut func()) error {
	c.port, c.link.Cut, c.file.Caller, c.memory.Caller = p, cut, caller, caller
	c.place.Account, c.file.Account, c.surplus.Account = p.open, p.budget.Files, p.surplus
	if err := c.place.Reserve(ctx, 1, Forever); err != nil {
		return err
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
	switch {
	case c.released, c.hasRoom.Load(), !c.file.Try(1):
	case c.takeMemory():
		c.hasRoom.Store(true)
		c.surplus.Release()
	default:
		c.file.Release()
	}
	return !c.hasRoom.Load()
}

// FirstTimeout returns how long to wait for the first byte: as usual, unless the port's surplus places run short.
func (c *Connection) FirstTimeout(usual time.Duration) time.Duration {
	if !c.IsSurplus() {
		return usual
	}
	if most, free := c.port.surplus.Room(); free < most/2 {
		return surplusTimeout
	}
	return usual
}

// takeMemory lends nothing to the first connections, so they are never cut. The last ones leave room for calls.
func (c *Connection) takeMemory() bool {
	take := func(from *Account, link *Link, eighths int64) bool {
		c.memory.Account, c.memory.Link = from, link
		return c.memory.tryWithin(ConnectionBytes, eighths)
	}
	b := &c.port.budget
	return take(b.Open, nil, 2) || take(b.Loan, &c.link, 8) || take(b.Open, nil, connectionEighths)
}

// connectionEighths is how much of Budget.Open connections may fill.
const connectionEighths = 7

// Release releases everything. It may be called again.
func (c *Connection) Release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.released = true
	for _, h := range [...]*Hold{&c.memory, &c.file, &c.surplus, &c.place} {
		h.Release()
	}
}

// MostConnections returns how many connections fit, at all ports together, while the state is empty.
func (b *Budget) MostConnections() int64 {
	files, _ := b.Files.Room()
	open, _ := b.Open.Room()
	return min(files, (open/8*connectionEighths+b.fitted.loan.Load())/ConnectionBytes)
}

// fewConnections is a margin for connections that come and go.
const fewConnections = 8

// LimitsConnections reports whether a is an account that has room for few more connections, or none.
func (b *Budget) LimitsConnections(a *Account) bool {
	most, free := a.Room()
	if a == b.Open {
		_, loan := b.Loan.Room()
		return max(free-most/8*(8-connectionEighths), 0)+loan < fewConnections*ConnectionBytes
	}
	return a == b.Files && free < fewConnections
}

// Lacks returns what the process lacks to serve one more connection: "files", "memory", or "" for nothing.
func (b *Budget) Lacks() string {
	most, open := b.Open.Room()
	_, loan := b.Loan.Room()
	if _, files := b.Files.Room(); files == 0 {
		return "files"
	} else if open-most/8*(8-connectionEighths) < ConnectionBytes && loan < ConnectionBytes {
		return "memory"
	}
	return ""
}

// TryOpen reserves n bytes of Open, or else of Loan, for an empty hold. It reports whether it did.
func (b *Budget) TryOpen(h *Hold, n int64) bool {
	if h.Account = b.Open; h.Try(n) {
		return true
	}
	h.Account = b.Loan
	return h.tryWithin(n, 8)
}

// SetState resizes Loan for a state of this size, and cuts the links of borrowers until the others fit.
func (b *Budget) SetState(bytes int64) {
	a := b.Loan
	a.mu.Lock()
	defer a.mu.Unlock()
	a.terms.Size = max(b.fitted.loan.Load()-bytes, 0)
	excess := a.main - a.terms.Size
	for h := range a.linked {
		if excess <= 0 {
			return
		}
		excess -= h.main
		go h.Link.Cut()
	}
}
