package budget

import (
	"context"
	"errors"
	"net/netip"
	"time"
)

// Ticket has what one request holds: its body, its latest answer, and a turn at a processor. A front end makes it, and
// passes it on as the request's context. One goroutine at a time may use it. A nil ticket has no limits.
//
// The size of an answer is known only once it is found, and a waiter must not keep what it found. So a read runs in
// Fit, and calls Answer before it copies or keeps anything:
//
//	err := t.Fit(ctx, func() error {
//		keys := find()
//		return t.Answer(sizeOf(keys))
//	})
type Ticket struct {
	context.Context
	Hold     Hold
	Patience time.Duration // of a wait, or of all waits in one Fit
	// Copies returns the bytes that the front end needs to send an answer of this size. Nil stands for three copies.
	Copies func(size int64) int64

	processors, open *Account
	fitted           *fitted   // nil for no limits
	body, answer     int64     // bytes of Hold
	lacked           int64     // the cost for which Answer last failed
	fitBegun         time.Time // of the outermost Fit; zero outside of it
	unshare          func()
	turn             *turn
}

// Ticket returns a ticket that holds nothing.
func (b *Budget) Ticket(ctx context.Context, caller string, link *Link, patience time.Duration) Ticket {
	return Ticket{Context: ctx, Hold: Hold{Account: b.Memory, Caller: caller, Link: link}, Patience: patience,
		processors: b.Processors, open: b.Open, fitted: b.fitted}
}

type ticketKey struct{}

// Value implements context.Context.
func (t *Ticket) Value(key any) any {
	if key == (ticketKey{}) {
		return t
	}
	return t.Context.Value(key)
}

// TicketOf returns the ticket of a request, or nil for the node's own work.
func TicketOf(ctx context.Context) *Ticket {
	t, _ := ctx.Value(ticketKey{}).(*Ticket)
	return t
}

// Caller returns the caller's name.
func (t *Ticket) Caller() string {
	if t == nil {
		return ""
	}
	return t.Hold.Caller
}

// SetCaller names the caller, once it is identified.
func (t *Ticket) SetCaller(name string) {
	if t != nil {
		t.Hold.Caller = name
	}
}

// JoinHost makes the ticket of a connection take turns as its host, with the port 0, until the next SetCaller.
// Watchers do so for large deliveries: they never give up, so stalled ones would fill the account again after each cut.
func (t *Ticket) JoinHost() {
	if address, err := netip.ParseAddrPort(t.Caller()); err == nil {
		t.SetCaller(netip.AddrPortFrom(address.Addr(), 0).String())
	}
}

// HasBody reports whether the ticket holds bytes for a body.
func (t *Ticket) HasBody() bool { return t != nil && t.body > 0 }

// HasAnswer reports whether the ticket holds or shares bytes for an answer.
func (t *Ticket) HasAnswer() bool { return t != nil && (t.answer > 0 || t.unshare != nil) }

// Room is Account.Room for the ticket's answer.
func (t *Ticket) Room() (most, free int64) {
	if t == nil {
		return (*Account)(nil).Room()
	}
	most, free = t.Hold.Account.Room()
	return most - t.body, free
}

func (t *Ticket) copies(size int64) int64 {
	if t.Copies == nil {
		return 3 * size
	}
	return t.Copies(size)
}

// Largest returns the highest cost that Cover accepts.
func (t *Ticket) Largest() int64 {
	most, _ := t.Room()
	if t == nil || t.fitted == nil {
		return most
	}
	return max(most, t.fitted.largest.Load()-t.body)
}

// Answer reserves room for an answer and its copies, in place of the last answer. It does not wait, but returns ErrBusy
// or ErrTooLarge.
func (t *Ticket) Answer(size int64) error {
	if t == nil {
		return nil
	}
	return t.Cover(size + t.copies(size))
}

// WholeAnswer is Answer for what no caller can divide, such as one value or one revision. If that is too large, it
// takes the whole account.
func (t *Ticket) WholeAnswer(size int64) error {
	err := t.Answer(size)
	if errors.Is(err, ErrTooLarge) {
		most, _ := t.Room()
		return t.Cover(most)
	}
	return err
}

// Cover is Answer for a cost that includes all copies. A cost beyond the account takes the whole account, so that such
// answers are served one at a time.
func (t *Ticket) Cover(cost int64) error {
	if t == nil || cost <= max(t.answer, FreeBytes) {
		return nil
	}
	if cost > t.Largest() {
		return ErrTooLarge
	}
	most, _ := t.Room()
	if cost = min(cost, most); t.Hold.Try(cost - t.answer) {
		t.answer = max(t.answer, cost)
		return nil
	}
	t.lacked = cost
	return ErrBusy
}

// Force is Cover for an answer that must not be refused. See Hold.Force.
func (t *Ticket) Force(cost int64) {
	if t != nil && cost > max(t.answer, FreeBytes) {
		t.Hold.Force(cost - t.answer)
		t.answer = cost
	}
}

// Share reserves room for the copies of an answer that another ticket holds, and reports whether it did. If so, it
// calls done when the answer is dropped.
func (t *Ticket) Share(size int64, done func()) bool {
	if t == nil || size+t.copies(size) <= FreeBytes {
		done()
		return true
	}
	if t.Cover(max(t.copies(size), FreeBytes+1)) != nil { // only a holder's link is cut
		return false
	}
	t.unshare = done
	return true
}

// Fit drops the last answer, and calls read. While read fails because its answer lacks room, Fit waits for that room
// and calls read again.
func (t *Ticket) Fit(ctx context.Context, read func() error) error {
	if t == nil {
		return read()
	}
	t.DropAnswer()
	if t.fitBegun.IsZero() {
		t.fitBegun = time.Now()
		defer func() { t.fitBegun = time.Time{} }()
	}
	for {
		t.lacked = 0
		err := read()
		if err == nil {
			return nil
		}
		cost := t.lacked
		if t.DropAnswer(); cost == 0 {
			return err
		}
		most, _ := t.Room()
		cost = min(cost+cost/32, most) // the answer may grow meanwhile
		if err := t.Hold.Reserve(ctx, cost, t.patienceLeft()); err != nil {
			return err
		}
		t.answer = cost
	}
}

func (t *Ticket) patienceLeft() time.Duration {
	if t.fitBegun.IsZero() {
		return t.Patience
	}
	return t.Patience - time.Since(t.fitBegun)
}

// DropAnswer releases what the last answer holds.
func (t *Ticket) DropAnswer() {
	if t == nil {
		return
	}
	t.Hold.Return(t.answer)
	if t.unshare != nil {
		t.unshare()
	}
	if t.turn != nil {
		t.turn.end()
	}
	t.answer, t.lacked, t.unshare, t.turn = 0, 0, nil, nil
}

// Release releases everything. The ticket can be used again.
func (t *Ticket) Release() {
	t.DropAnswer()
	t.DropBody()
}
