package budget

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"paxos/internal/base/timing"
)

// Ticket holds the reservations of one request: memory for its body and its latest answer, and a turn at a processor. A
// front end creates it, and passes it on as the request's context. One goroutine at a time may use it. A nil ticket has
// no limits.
//
// The size of an answer is known only after the lookup, and a request must not keep the result in memory while it waits
// for room. So a read runs inside Fit, which repeats it, and calls Answer before it copies or keeps anything:
//
//	err := t.Fit(ctx, func() error {
//		keys := find()
//		return t.Answer(sizeOf(keys))
//	})
type Ticket struct {
	context.Context
	Hold     Hold
	Patience time.Duration // the time limit of one wait, or of all waits in one Fit
	// Copies returns the bytes that the front end needs to send an answer of this size. Nil stands for three copies.
	Copies func(size int64) int64
	// Timing records where the request's time goes, and Connection is the connection on which it came. Both may be nil.
	Timing     *timing.Request
	Connection *Connection

	// processors and open are the accounts Budget.Processors and Budget.Open.
	processors, open *Account
	derived          *derivedLimits // nil for no limits
	body, answer     int64          // how many bytes of Hold are for the body, and for the answer
	failedCost       int64          // the cost for which Answer last failed
	fitStart         time.Time      // the start of the outermost Fit; zero outside of it
	releaseShared    func()         // the callback of Share, or nil
	// turn is the request's turn at a processor, which a large read needs, or nil.
	turn       *processorTurn
	tenant     string // see SetTenant
	answerSize int64  // the size for which Answer last reserved room
}

// Ticket returns a ticket that holds nothing.
func (b *Budget) Ticket(ctx context.Context, caller string, link *Link, patience time.Duration) Ticket {
	return Ticket{Context: ctx, Hold: Hold{Account: b.Memory, Caller: caller, Link: link}, Patience: patience,
		processors: b.Processors, open: b.Open, derived: b.derived}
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

// TimingOf returns the Timing of a request's ticket, or nil.
func TimingOf(ctx context.Context) *timing.Request {
	if t := TicketOf(ctx); t != nil {
		return t.Timing
	}
	return nil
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

// SetUser is like SetCaller for a user, and also makes the connection count as that user's.
func (t *Ticket) SetUser(name string) {
	if t != nil {
		t.Hold.Caller = name
		t.Connection.SetUser(name)
	}
}

// JoinHost renames the caller from its connection's address to its host with port 0, until the next SetCaller. All such
// connections of a host then count as one caller. Watchers do this for large deliveries. They always reconnect, so
// stalled watchers would otherwise fill the account again each time they are disconnected.
func (t *Ticket) JoinHost() {
	if address, err := netip.ParseAddrPort(t.Caller()); err == nil {
		t.SetCaller(netip.AddrPortFrom(address.Addr(), 0).String())
	}
}

// HasBody reports whether the ticket holds bytes for a body.
func (t *Ticket) HasBody() bool { return t != nil && t.body > 0 }

// HasAnswer reports whether the ticket holds or shares bytes for an answer.
func (t *Ticket) HasAnswer() bool { return t != nil && (t.answer > 0 || t.releaseShared != nil) }

// Room is like Account.Room, but subtracts the ticket's body from the limit.
func (t *Ticket) Room() (limit, free int64) {
	if t == nil {
		return (*Account)(nil).Room()
	}
	limit, free = t.Hold.Account.Room()
	return limit - t.body, free
}

func (t *Ticket) copies(size int64) int64 {
	if t.Copies == nil {
		return 3 * size
	}
	return t.Copies(size)
}

// Largest returns the highest cost that Cover accepts. A cost is the bytes of an answer together with its copies.
func (t *Ticket) Largest() int64 {
	limit, _ := t.Room()
	if t == nil || t.derived == nil {
		return limit
	}
	return max(limit, t.derived.largestAnswer.Load()-t.body)
}

// Answer reserves room for an answer and its copies, in place of the last answer. It does not wait, but returns ErrBusy
// or ErrTooLarge.
func (t *Ticket) Answer(size int64) error {
	if t == nil {
		return nil
	}
	err := t.Cover(size + t.copies(size))
	if err == nil {
		t.answerSize = size
	}
	return err
}

// WholeAnswer is like Answer, for an answer that a caller cannot ask for in parts, such as one value or one revision.
// If it is too large, WholeAnswer reserves the whole account instead of failing.
func (t *Ticket) WholeAnswer(size int64) error {
	err := t.Answer(size)
	if errors.Is(err, ErrTooLarge) {
		limit, _ := t.Room()
		return t.Cover(limit)
	}
	return err
}

// Cover is like Answer, but cost already includes all copies. A cost up to FreeBytes needs no reservation. A cost
// larger than the account, up to Largest, reserves the whole account, so that such answers are served one at a time.
func (t *Ticket) Cover(cost int64) error {
	if t == nil || cost <= max(t.answer, FreeBytes) {
		return nil
	}
	if cost > t.Largest() {
		return ErrTooLarge
	}
	limit, _ := t.Room()
	if cost = min(cost, limit); t.Hold.Try(cost - t.answer) {
		t.answer = max(t.answer, cost)
		return nil
	}
	t.failedCost = cost
	return ErrBusy
}

// Force is like Cover, for an answer that must not be refused: it counts the bytes even if they do not fit.
func (t *Ticket) Force(cost int64) {
	if t != nil && cost > max(t.answer, FreeBytes) {
		t.Hold.Force(cost - t.answer)
		t.answer = cost
	}
}

// Share reserves room for the copies of an answer that holder has reserved, and reports whether it did. If so, it
// calls done when the answer is dropped. If holder belongs to a tenant, that tenant pays for the sending.
func (t *Ticket) Share(holder *Ticket, size int64, done func()) bool {
	if t == nil || size+t.copies(size) <= FreeBytes {
		done()
		return true
	}
	if t.Cover(max(t.copies(size), FreeBytes+1)) != nil { // hold some bytes, so that a stall is detected
		return false
	}
	if holder.tenant != "" {
		holder.derived.tenants.charge(holder.tenant, 0, size)
	}
	t.releaseShared = done
	return true
}

// Fit drops the last answer, and calls read. While read fails because its answer lacks room, Fit waits for that room
// and calls read again.
func (t *Ticket) Fit(ctx context.Context, read func() error) error {
	if t == nil {
		return read()
	}
	t.DropAnswer()
	if t.fitStart.IsZero() {
		t.fitStart = time.Now()
		defer func() { t.fitStart = time.Time{} }()
	}
	for {
		t.failedCost = 0
		err := read()
		if err == nil {
			return nil
		}
		cost := t.failedCost
		if t.DropAnswer(); cost == 0 {
			return err
		}
		limit, _ := t.Room()
		cost = min(cost+cost/32, limit) // the answer may grow meanwhile
		if err := t.Hold.Reserve(ctx, cost, t.remainingWait()); err != nil {
			return err
		}
		t.answer = cost
	}
}

func (t *Ticket) remainingWait() time.Duration {
	if t.fitStart.IsZero() {
		return t.Patience
	}
	return t.Patience - time.Since(t.fitStart)
}

// DropAnswer releases the last answer's reservation, and ends the turn at a processor.
func (t *Ticket) DropAnswer() {
	if t == nil {
		return
	}
	t.Hold.Return(t.answer)
	if t.releaseShared != nil {
		t.releaseShared()
	}
	if t.turn != nil {
		t.turn.end()
	}
	t.answer, t.failedCost, t.releaseShared, t.turn = 0, 0, nil, nil
}

// Release releases everything. The ticket can be used again.
func (t *Ticket) Release() {
	t.DropAnswer()
	t.DropBody()
}
