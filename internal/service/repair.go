package service

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"paxos/client/api"
	"paxos/internal/frontend/rest"
	"paxos/internal/kv"
	"paxos/internal/security/certs"
	"paxos/internal/store"
	"paxos/paxos"
)

const (
	// copyTimeout is how long another learner may take to send a value, plus the time for its bytes at copyRate.
	copyTimeout = 2 * time.Second
	copyRate    = 100 << 10 // bytes a second
	// A learner that has not answered is skipped for skipSilentFor, or each value of a pack would wait for it.
	skipSilentFor = 3 * time.Second
	// Every retryEvery, up to retriesAtOnce lost values are asked for again.
	retryEvery    = time.Second
	retriesAtOnce = 100
	// maxListedKeys bounds the lost keys that /health lists.
	maxListedKeys = 20
	// maxListedLosses bounds the values that GET /repair lists.
	maxListedLosses = 1000
)

// copier gets copies of damaged values from the other learners. A value for which it finds no copy is lost. A kv.Head
// identifies a value by its key, revision and hash. Any goroutine may use a copier.
type copier struct {
	node      *storeNode
	transport *http.Transport
	failedAt  sync.Map // maps an address to the time.Time of its last failure
}

func newCopier(n *storeNode) *copier {
	dial := func(ctx context.Context, _, address string) (net.Conn, error) {
		return n.Hub.Dialer.Dial(ctx, address, certs.Node{Role: paxos.LearnerRole})
	}
	return &copier{node: n, transport: &http.Transport{DialContext: dial, IdleConnTimeout: copyTimeout}}
}

// localCopy returns the value from this learner's current state, or "". A state that the learner is fetching may lack a
// value that the current state has.
func (c *copier) localCopy(h kv.Head) string {
	ctx, cancel := context.WithTimeout(c.node.Life, copyTimeout)
	defer cancel()
	found := make(chan *kv.View, 1)
	if c.node.Loop.Inspect(ctx, func() { found <- c.node.stateMachine.View() }) != nil {
		return ""
	}
	return (<-found).CopyOf(h.Key, h.Mod, h.Hash)
}

// eachCopy yields this learner's copy of a value, and then each other learner's copy. A missing copy is "".
func (c *copier) eachCopy(h kv.Head, yield func(string) bool) {
	n := c.node
	if !yield(c.localCopy(h)) {
		return
	}
	for _, id := range paxos.Union(n.Configuration().ListedLearners(), n.Gossip.Of(paxos.LearnerRole)) {
		for _, address := range n.Hub.Addresses(id) {
			failed, _ := c.failedAt.Load(address)
			if at, ok := failed.(time.Time); id == n.Settings.ID || ok && time.Since(at) < skipSilentFor {
				continue
			}
			if value, err := c.fetchCopy(address, h); err != nil {
				c.failedAt.Store(address, time.Now())
			} else if !yield(value) {
				return
			}
		}
	}
}

// fetchCopy asks the learner at address for a value. It returns "" if that learner has no copy.
func (c *copier) fetchCopy(address string, h kv.Head) (string, error) {
	ctx, cancel := context.WithTimeout(c.node.Life, copyTimeout+time.Duration(h.Size)*time.Second/copyRate)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/repair",
		bytes.NewReader(rest.EncodeRepair(h)))
	if err != nil {
		return "", err
	}
	c.node.Hub.Dialer.SetCluster(request.Header)
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return "", err
	}
	defer func() { _ = response.Body.Close() }()
	value, err := io.ReadAll(io.LimitReader(response.Body, kv.MaxValue+1))
	if response.StatusCode != http.StatusOK {
		return "", err
	}
	return string(value), err
}

// apply applies an entry. If a value is missing, it requests a repair outside the loop, and the learner retries the
// slot.
func (m *storeMachine) apply(entry paxos.Entry) ([]paxos.Outcome, error) {
	outcomes, err := m.Machine.Apply(entry)
	m.rights.save(m.Users(), false) // before any caller learns the outcomes
	if missing, ok := errors.AsType[*kv.MissingError](err); ok {
		m.awaited = awaitedValue{entry.Slot, missing.Change}
		select {
		case m.missing <- missing:
		default: // the next try asks again
		}
	}
	return outcomes, err
}

// awaitedValue is the damaged value that a slot needed when it was last tried. A kv.Change is one write of a key. Only
// the loop may touch it.
type awaitedValue struct {
	slot   paxos.Slot
	change *kv.Change
}

// awaitedChange returns the change whose value the next slot needs, or nil. It must be called in the loop.
func (m *storeMachine) awaitedChange() *kv.Change {
	if m.awaited.slot != m.Applied() {
		m.awaited = awaitedValue{}
	}
	return m.awaited.change
}

// putAwaitedFirst moves the change that the next slot needs to the front of lost, and reports whether lost contains it.
func (m *storeMachine) putAwaitedFirst(lost []*kv.Change) bool {
	awaited := m.awaitedChange()
	i := slices.IndexFunc(lost, func(c *kv.Change) bool { return awaited != nil && c.Location() == awaited.Location() })
	if i >= 0 {
		lost[i], lost[0] = lost[0], awaited
	}
	return i >= 0
}

// losses describes the writes whose values are lost, for GET /repair. It must be called in the loop.
func (m *storeMachine) losses(lost []*kv.Change) api.Losses {
	out, isAwaited := api.Losses{Waits: m.awaitedChange() != nil}, m.putAwaitedFirst(lost)
	for i, c := range lost[:min(len(lost), maxListedLosses)] {
		h := c.Head()
		out.Values = append(out.Values, api.LostValue{
			Key:      []byte(h.Key),
			Revision: paxos.Number(h.Mod),
			Hash:     paxos.Number(h.Hash),
			Current:  m.Shows(c),
			Awaited:  isAwaited && i == 0,
		})
	}
	return out
}

// valueAdvice tells an operator how to supply the damaged value that the learner waits for. It names the key only if
// everybody may read the names of keys. It must be called in the loop.
func (n *storeNode) valueAdvice() string {
	advice := "start all learners; if none has it, run "
	if c := n.stateMachine.awaitedChange(); c != nil && n.keysArePublic() {
		return advice + store.RestoreCommand(c.Head().Key)
	}
	return advice + store.RestoreCommand("KEY") + " with the key that paxosctl explain shows to an operator"
}

// keysArePublic reports whether everybody may read the names of keys. It must be called in the loop.
func (n *storeNode) keysArePublic() bool {
	return n.Reader.UsersState() == api.UsersDisabled && !n.stateMachine.Users().Enabled() &&
		!n.Settings.TLS.NeedsCertificate()
}

// repairValues repairs the values that commands need, and retries the lost values in rotation, until ctx ends.
func (n *storeNode) repairValues(ctx context.Context) {
	retry := time.NewTicker(retryEvery)
	defer retry.Stop()
	for next := 0; ; {
		select {
		case <-ctx.Done():
			return
		case missing := <-n.stateMachine.missing:
			missing.Repair()
		case <-retry.C:
			lost := n.stateMachine.packs.Lost()
			for range min(len(lost), retriesAtOnce) {
				next++
				(&kv.MissingError{Change: lost[next%len(lost)]}).Repair()
			}
		}
	}
}

// lostKeys lists the keys whose current or awaited values a learner has found neither on its disk nor at another
// learner.
type lostKeys struct {
	count int
	names []string
}

// updateLostKeys updates the lost keys that /health reports. It hides their names unless everybody may read them. It
// must be called in the loop.
func (n *storeNode) updateLostKeys(lost []*kv.Change) {
	m := n.stateMachine
	m.putAwaitedFirst(lost)
	// Values that have been overwritten since are left out, unless the next slot needs them.
	lost = slices.DeleteFunc(lost, func(c *kv.Change) bool { return !m.Shows(c) && c != m.awaitedChange() })
	keys := &lostKeys{count: len(lost)}
	if n.keysArePublic() {
		for _, c := range lost[:min(len(lost), maxListedKeys)] {
			keys.names = append(keys.names, strconv.Quote(c.Head().Key))
		}
	}
	m.lost.Store(keys)
}

// describe adds the lost keys to the disk's part of /health.
func (k *lostKeys) describe(d *api.Disk) { d.LostValues, d.LostKeys = k.count, k.names }
