package tlsnet

import (
	"crypto/x509"
	"fmt"
	"net"
	"sync"
	"time"
)

const (
	// callerRetention is how long a certificate counts as in use after its last connection. It is long enough for a
	// daily job.
	callerRetention = 25 * time.Hour
	// maxCallers bounds the table. Beyond it, the certificates that expire last are left out.
	maxCallers = 256
)

// Caller is a certificate that a user or an operator has presented.
type Caller struct {
	Name string    // NAME@HOST, because the replicas of a program share a name but not a certificate
	Ends time.Time // the earliest expiry of the certificate and its authorities
}

// callerUse records how a Caller is used.
type callerUse struct {
	open     int // open connections; a program may keep one for months, long after its certificate has expired
	closed   time.Time
	replaced bool // the latest handshake under this name had another certificate
}

func (u *callerUse) isUnused(now time.Time) bool {
	return u.open == 0 && (u.replaced || now.Sub(u.closed) > callerRetention)
}

// callerTable holds the certificates that are in use.
type callerTable struct {
	mu   sync.Mutex
	uses map[Caller]*callerUse
}

// add records the verified chains of a new connection.
func (t *callerTable) add(c net.Conn, name string, chains [][]*x509.Certificate) {
	host, _, _ := net.SplitHostPort(c.RemoteAddr().String())
	use := t.open(Caller{fmt.Sprintf("%.64s@%s", name, host), latestExpiry(chains).UTC()})
	afterClose(c, func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		use.open, use.closed = use.open-1, time.Now()
	})
}

func (t *callerTable) open(caller Caller) *callerUse {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.uses[caller] == nil {
		t.uses[caller] = &callerUse{}
	}
	own, latestExpiring, now := t.uses[caller], caller, time.Now()
	own.open++
	for other, use := range t.uses {
		if other.Name == caller.Name {
			use.replaced = use != own
		}
		if use.isUnused(now) {
			delete(t.uses, other)
		} else if other.Ends.After(latestExpiring.Ends) {
			latestExpiring = other
		}
	}
	if len(t.uses) > maxCallers {
		delete(t.uses, latestExpiring)
	}
	return own
}

// Callers returns the certificates that are in use at the ports of i, in no order. It omits the certificates of nodes,
// because each node reports its own. A nil Identity has no callers.
func (i *Identity) Callers() (list []Caller) {
	if i == nil {
		return nil
	}
	i.callers.mu.Lock()
	defer i.callers.mu.Unlock()
	for caller, use := range i.callers.uses {
		if !use.isUnused(time.Now()) {
			list = append(list, caller)
		}
	}
	return list
}
