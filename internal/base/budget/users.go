package budget

import (
	"sync"
	"time"
)

// Connections and watchers stay open for days, so a user who finds no room for one cannot wait for a turn. Instead the
// budget closes a connection of the user who holds the most, as long as that user holds more. With a single user, it
// closes nothing.

const (
	// maxEvictions bounds the connections that are closed for one reservation.
	maxEvictions = 4
	// fairMargin is by how much one user may exceed another. It keeps two users from evicting each other in turn.
	fairMargin = 2 * ConnectionBytes
	// recountAfter is how long the result of a count stands, because a count visits all connections.
	recountAfter = 100 * time.Millisecond
)

// userConnections lists, by user, the connections that have room.
type userConnections struct {
	mu     sync.Mutex
	byUser map[string]map[*Connection]struct{}
	// The last count has found this user to hold the most of this shortage.
	heaviest  string
	shortage  shortage
	countedAt time.Time
}

func (u *userConnections) isEmpty() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.byUser) == 0
}

func (u *userConnections) add(user string, c *Connection) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.byUser[user] == nil {
		u.byUser[user] = map[*Connection]struct{}{}
	}
	u.byUser[user][c] = struct{}{}
}

func (u *userConnections) remove(user string, c *Connection) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if delete(u.byUser[user], c); len(u.byUser[user]) == 0 {
		delete(u.byUser, user)
	}
}

// SetUser says which user has logged in on the connection. Only the first user counts. If the connection is surplus,
// SetUser tries to take its room from a heavier user.
func (c *Connection) SetUser(user string) {
	if c == nil || user == "" || c.user.Load() != nil || c.port.budget.derived == nil {
		return
	}
	if c.IsSurplus() && !c.port.budget.evictUntil(user, c.shortage(), func() bool { return !c.IsSurplus() }) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if name := user; !c.released && c.user.CompareAndSwap(nil, &name) {
		c.port.budget.derived.users.add(user, c)
	}
}

// User returns the user of SetUser, or "" if the connection has none, or no room.
func (c *Connection) User() string {
	if c == nil || c.user.Load() == nil {
		return ""
	}
	return *c.user.Load()
}

// shortage is what a reservation lacks. The zero value stands for memory.
type shortage struct {
	files bool
	port  *Port // whose limit on connections is reached, or nil
}

// shortage returns what a surplus connection lacks.
func (c *Connection) shortage() shortage {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.hasSlot {
		return shortage{port: c.port}
	}
	_, files := c.port.budget.Files.Room()
	return shortage{files: files == 0}
}

// TryFairly calls try, which reserves from Open or Loan without waiting, and reports whether it succeeded. While it
// fails, TryFairly closes connections of a heavier user.
func (b *Budget) TryFairly(user string, try func() bool) bool {
	return try() || b.derived != nil && b.derived.users.has(user) && b.evictUntil(user, shortage{}, try)
}

func (u *userConnections) has(user string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.byUser[user] != nil
}

// evictUntil closes connections of one user, who holds more than the given one, until try succeeds. It reports whether
// try did.
func (b *Budget) evictUntil(user string, short shortage, try func() bool) bool {
	for _, c := range b.evictable(user, short) {
		c.Release() // at once, so that the caller gets the room
		go c.link.Cut()
		if try() {
			return true
		}
	}
	return false
}

// evictable returns some connections of the user who holds the most of what is short, if that is more than the given
// user holds.
func (b *Budget) evictable(user string, short shortage) []*Connection {
	u := &b.derived.users
	u.mu.Lock()
	defer u.mu.Unlock()
	// If the heaviest user has just lost its last connection, its watchers are about to be released.
	if short == u.shortage && time.Since(u.countedAt) < recountAfter && u.heaviest != "" &&
		(user == u.heaviest || u.byUser[u.heaviest] == nil) {
		return nil
	}
	var most int64
	u.heaviest, u.shortage, u.countedAt = "", short, time.Now()
	for name := range u.byUser {
		if held := b.weight(name, short); held > most {
			most, u.heaviest = held, name
		}
	}
	if most <= b.weight(user, short)+fairMargin {
		return nil
	}
	// Watchers cannot use Loan, so the connections in Open come first.
	var inOpen, inLoan []*Connection
	for c := range u.byUser[u.heaviest] {
		switch {
		case short.port != nil && short.port != c.port:
		case c.memory.Account == b.Open:
			inOpen = append(inOpen, c)
		default:
			inLoan = append(inLoan, c)
		}
	}
	return append(inOpen, inLoan...)[:min(len(inOpen)+len(inLoan), maxEvictions)]
}

// weight returns how much a user holds of what is short. A connection counts as ConnectionBytes. The caller must hold
// the lock of userConnections.
func (b *Budget) weight(user string, short shortage) (bytes int64) {
	if short == (shortage{}) {
		bytes = b.heldBy(user)
	}
	for c := range b.derived.users.byUser[user] {
		switch {
		case short == shortage{}:
			bytes += b.heldBy(c.memory.Caller) // the connection itself, and its calls
		case short.files, short.port == c.port:
			bytes += ConnectionBytes
		}
	}
	return bytes
}

// heldBy returns the bytes that a caller holds for connections, calls and watchers.
func (b *Budget) heldBy(caller string) (bytes int64) {
	for _, a := range [...]*Account{b.Open, b.Loan} {
		a.mu.Lock()
		bytes += a.callers[caller].held
		a.mu.Unlock()
	}
	return bytes
}
