package budget

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"sort"
	"sync"
	"time"
)

// Sizes are the sizes of an account. Most accounts count bytes.
type Sizes struct {
	Size int64
	// An account has a main part and a spare part. Spare is the size of the spare part, which only urgent holds, and
	// holds of at most Small, may use. Its last eighth is for urgent holds only. If Spare is not 0, a caller that holds
	// half of the account is called greedy, and gets no more.
	Spare, Small int64
}

// Account shares a limited resource fairly between callers. A Hold is one reservation in it. A nil account has no
// limit.
//
// Waiters are served in the order in which they would finish if all waiting callers got bytes at the same rate
// (weighted fair queueing). So a small request passes the large ones of other callers, and a large one does not starve.
type Account struct {
	mu          sync.Mutex
	sizes       Sizes
	main, spare int64 // the amounts held in the main and the spare part
	callers     map[string]usage
	lastGreedy  string // the last caller that reached half of the account
	refused     uint64 // how many waits have failed

	queue          []*waiter // sorted by finish
	waitingCallers int64     // callers in queue
	virtualTime    float64   // the bytes that a caller would have received, had it always been waiting
	heldByWaiters  int64     // bytes of main that belong to waiting holds

	linkedHolds map[*Hold]struct{} // holds that have bytes, and depend on a network peer
	stallTimer  *time.Timer        // aborts the stalled transfers among them; nil unless scheduled
}

// usage is what one caller holds and waits for.
type usage struct {
	held, wanted int64
	finish       float64 // the virtual finish time of the caller's last waiter
}

// waiter is a hold's queued request for more bytes. held is what the hold had of the main part when it began to wait,
// and finish is the virtual time at which the request would be complete.
type waiter struct {
	hold    *Hold
	bytes   int64
	held    int64
	finish  float64
	granted chan struct{}
}

// NewAccount returns an empty account.
func NewAccount(t Sizes) *Account {
	return &Account{sizes: t, callers: map[string]usage{}, linkedHolds: map[*Hold]struct{}{}}
}

// Resize changes the size, and the spare part in proportion. Holders keep their bytes. A waiter that no longer fits is
// served when the account is empty.
func (a *Account) Resize(size int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.sizes.Spare = int64(float64(a.sizes.Spare) / float64(max(a.sizes.Size, 1)) * float64(size))
	a.sizes.Size = size
	a.serve()
}

// Room returns the size of the main part, which is the most that one hold can have, and how much of it is free.
func (a *Account) Room() (limit, free int64) {
	if a == nil {
		return math.MaxInt32, math.MaxInt32
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.mainSize(), max(a.mainSize()-a.main, 0)
}

func (a *Account) mainSize() int64 { return a.sizes.Size - a.sizes.Spare }

// HasWaiters reports whether anybody waits.
func (a *Account) HasWaiters() bool {
	if a == nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.queue) > 0
}

// IsThrottlingOther reports whether a caller other than the given one holds half of the account, and so must wait.
func (a *Account) IsThrottlingOther(caller string) bool {
	if a == nil {
		return false
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.lastGreedy != caller && a.isGreedy(&Hold{Caller: a.lastGreedy})
}

// grant adds n bytes to a hold if they fit, and reports whether it did. isNext means that no waiter is ahead of the
// hold.
//
// The main part serves the next hold, and any hold that already has bytes in it, unless the caller is greedy. A hold
// that is alone in the main part may exceed its size. Otherwise an urgent or small hold may use the spare part, but a
// greedy caller gets none of its second half.
func (a *Account) grant(h *Hold, n int64, isNext bool) bool {
	fits := a.main+n <= a.mainSize() || a.main == h.main
	isSmall := h.main+h.spare+n <= a.sizes.Small && a.spare+n <= a.sizes.Spare-a.sizes.Spare/8
	switch {
	case fits && (isNext || h.main > 0) && !a.isGreedy(h):
		a.add(h, n, 0)
	case (h.Urgent || isSmall) && a.spare+n <= a.sizes.Spare &&
		(a.spare+n <= a.sizes.Spare/2 || !a.isGreedy(h)):
		a.add(h, 0, n)
	default:
		return false
	}
	return true
}

// isGreedy reports whether a hold must wait because its caller already holds half of the account. A hold that has bytes
// is exempt, because the caller's other holds may be waiting for it to finish.
func (a *Account) isGreedy(h *Hold) bool {
	half := a.sizes.Size / 2
	return a.sizes.Spare > 0 && h.main == 0 && a.main >= half && a.callers[h.Caller].held-h.spare >= half
}

// add adds the amounts, which may be negative, to a hold's use of the main and the spare part.
func (a *Account) add(h *Hold, main, spare int64) {
	if h.main+h.spare == 0 {
		h.owner = h.Caller
	}
	h.main, h.spare, a.main, a.spare = h.main+main, h.spare+spare, a.main+main, a.spare+spare
	u := a.callers[h.owner]
	if u.held += main + spare; u.held >= a.sizes.Size/2 {
		a.lastGreedy = h.owner
	}
	a.setUsage(h.owner, u)
	if h.Link != nil && h.main+h.spare > 0 {
		a.linkedHolds[h] = struct{}{}
	} else if h.Link != nil {
		delete(a.linkedHolds, h)
	}
}

func (a *Account) setUsage(caller string, u usage) {
	if u.held == 0 && u.wanted == 0 {
		delete(a.callers, caller)
	} else {
		a.callers[caller] = u
	}
}

// enqueue adds a waiter, and serves it if its turn has come.
func (a *Account) enqueue(h *Hold, n int64) *waiter {
	u := a.callers[h.Caller]
	if u.wanted == 0 {
		a.waitingCallers++
		u.finish = a.virtualTime
	}
	u.wanted, u.finish = u.wanted+n, max(u.finish, a.virtualTime)+float64(n)
	a.callers[h.Caller] = u
	w := &waiter{hold: h, bytes: n, held: h.main, finish: u.finish, granted: make(chan struct{})}
	if h.Urgent {
		w.finish = 0
	}
	a.heldByWaiters += w.held
	at := sort.Search(len(a.queue), func(i int) bool { return a.queue[i].finish > w.finish })
	a.queue = slices.Insert(a.queue, at, w)
	a.serve()
	return w
}

// removeFromCounts subtracts a waiter that leaves the queue from the account's totals. refund is the number of bytes
// that the waiter did not get: the caller's virtual finish time moves back by that much.
func (a *Account) removeFromCounts(w *waiter, refund int64) {
	u := a.callers[w.hold.Caller]
	if u.wanted, u.finish = u.wanted-w.bytes, u.finish-float64(refund); u.wanted == 0 {
		a.waitingCallers--
	}
	a.heldByWaiters -= w.held
	a.setUsage(w.hold.Caller, u)
}

// withdraw removes a waiter. It reports false if the waiter has been served.
func (a *Account) withdraw(w *waiter) bool {
	at := slices.Index(a.queue, w)
	if at < 0 {
		return false
	}
	a.queue = slices.Delete(a.queue, at, at+1)
	a.removeFromCounts(w, w.bytes)
	a.serve()
	return true
}

// serve grants all waiters whose turn has come.
func (a *Account) serve() {
	for len(a.queue) > 0 && a.wake(a.queue[0], true) {
		a.queue[0], a.queue = nil, a.queue[1:]
	}
	if a.sizes.Spare == 0 && a.heldByWaiters == 0 {
		return // no waiter can overtake the first one, so the queue need not be scanned
	}
	// Later waiters may overtake the first: if they fit into the spare part, already hold bytes, or follow only greedy
	// callers.
	isNext := true
	a.queue = slices.DeleteFunc(a.queue, func(w *waiter) bool {
		woken := a.wake(w, isNext)
		isNext = isNext && (woken || a.isGreedy(w.hold))
		return woken
	})
}

// wake grants a waiter its bytes if they fit, and reports whether it did.
func (a *Account) wake(w *waiter, isNext bool) bool {
	if !a.grant(w.hold, w.bytes, isNext) {
		return false
	}
	a.virtualTime += float64(w.bytes) / float64(a.waitingCallers)
	a.removeFromCounts(w, 0)
	close(w.granted)
	return true
}

// Status is an account at one moment.
type Status struct {
	Size, Held int64
	Wanted     int64 // the total that waiters ask for
	Waiters    int
	Refused    uint64        // waits that have failed so far
	Heaviest   []CallerUsage // at most MaxHeaviest, the heaviest first
}

// CallerUsage is what one caller holds and waits for. Several connections of one host count as that host.
type CallerUsage struct {
	Caller string
	Amount int64
}

// MaxHeaviest is the maximum length of Status.Heaviest.
const MaxHeaviest = 3

// Status returns the account's status.
func (a *Account) Status() Status {
	if a == nil {
		return Status{}
	}
	a.mu.Lock()
	s := Status{Size: a.sizes.Size, Held: a.main + a.spare, Waiters: len(a.queue), Refused: a.refused}
	callers := make([]CallerUsage, 0, len(a.callers))
	for caller, u := range a.callers {
		callers, s.Wanted = append(callers, CallerUsage{caller, u.held + u.wanted}), s.Wanted+u.wanted
	}
	a.mu.Unlock()
	for _, w := range sumByHost(callers) {
		s.Heaviest = append(s.Heaviest, w)
		slices.SortFunc(s.Heaviest, func(x, y CallerUsage) int {
			return cmp.Or(cmp.Compare(y.Amount, x.Amount), cmp.Compare(x.Caller, y.Caller))
		})
		s.Heaviest = s.Heaviest[:min(len(s.Heaviest), MaxHeaviest)]
	}
	return s
}

// sumByHost adds up the connections of each host. Users, and the only connection of a host, keep their names.
func sumByHost(callers []CallerUsage) map[string]CallerUsage {
	sums := map[string]CallerUsage{}
	for _, w := range callers {
		host := w.Caller
		if address, err := netip.ParseAddrPort(w.Caller); err == nil {
			host = address.Addr().String()
			if _, seen := sums[host]; seen || address.Port() == 0 {
				w.Caller = host
			}
		}
		sums[host] = CallerUsage{w.Caller, sums[host].Amount + w.Amount}
	}
	return sums
}
