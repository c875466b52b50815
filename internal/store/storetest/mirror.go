package storetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/paxos"
)

// MirroredPrefix is the prefix of the keys that a Workload writes and a Mirror copies.
const MirroredPrefix = "mirrored/"

// lastKey is written last.
const lastKey = MirroredPrefix + "~last"

// Workload writes to a store at random, and records the store's keys at every revision. It must be the only writer.
type Workload struct {
	store    *store.Store
	random   *rand.Rand
	mu       sync.Mutex
	advanced *sync.Cond
	last     kv.Revision
	finished bool
	states   map[kv.Revision]map[string]string
}

// NewWorkload fills a store with more keys than fit into one page of a watch's initial state.
func NewWorkload(ctx context.Context, s *store.Store, seed uint64) (*Workload, error) {
	w := &Workload{store: s, random: rand.New(rand.NewPCG(seed, 0)), states: map[kv.Revision]map[string]string{}}
	w.advanced = sync.NewCond(&w.mu)
	puts := make([]kv.Op, keyCount)
	for i := range puts {
		puts[i] = kv.Op{Put: &kv.Put{Key: fmt.Sprintf("%s%03d", MirroredPrefix, i), Value: "first"}}
	}
	return w, w.write(ctx, puts...)
}

const keyCount = 600

// Run makes random writes, and then writes the last key, which ends a Mirror.
func (w *Workload) Run(ctx context.Context, steps int) error {
	defer func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.finished = true
		w.advanced.Broadcast()
	}()
	for n := range steps {
		if err := w.step(ctx, fmt.Sprint(n)); err != nil {
			return fmt.Errorf("step %d: %w", n, err)
		}
	}
	return w.write(ctx, kv.Op{Put: &kv.Put{Key: lastKey}})
}

func (w *Workload) step(ctx context.Context, value string) error {
	put := func(key string) kv.Op { return kv.Op{Put: &kv.Put{Key: key, Value: value}} }
	first := w.random.IntN(keyCount - 1)
	key, next := fmt.Sprintf("%s%03d", MirroredPrefix, first), fmt.Sprintf("%s%03d", MirroredPrefix, first+1)
	switch roll := w.random.IntN(100); {
	case roll < 50:
		return w.write(ctx, put(key))
	case roll < 65:
		return w.write(ctx, kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: key}}})
	case roll < 70:
		return w.write(ctx, kv.Op{Delete: &kv.Delete{Span: kv.Prefix(key[:len(key)-1])}})
	case roll < 80:
		return w.write(ctx, put(key), kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: next}}})
	case roll < 95:
		return w.write(ctx, put("elsewhere"))
	}
	_, err := w.store.Do(ctx, store.Call{}, kv.Compact{Revision: w.last})
	if store.IsCompacted(err) {
		return nil // nothing was written since the last compaction
	}
	return err
}

// write writes one revision, if it changes anything.
func (w *Workload) write(ctx context.Context, ops ...kv.Op) error {
	done, err := w.store.Do(ctx, store.Call{}, kv.Txn{Then: ops})
	if err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	state := maps.Clone(w.states[w.last])
	if state == nil {
		state = map[string]string{}
	}
	for _, op := range ops {
		if op.Put != nil && strings.HasPrefix(op.Put.Key, MirroredPrefix) {
			state[op.Put.Key] = op.Put.Value
		}
		if op.Delete != nil {
			maps.DeleteFunc(state, func(key, _ string) bool {
				return key == op.Delete.Key || op.Delete.End != "" && key >= op.Delete.Key && key < op.Delete.End
			})
		}
	}
	w.last, w.states[done.Revision] = done.Revision, state
	w.advanced.Broadcast()
	return nil
}

// keysAt returns the keys at a revision. It waits if the writer has not seen that revision yet.
func (w *Workload) keysAt(revision kv.Revision) (map[string]string, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.last < revision && !w.finished {
		w.advanced.Wait()
	}
	state, known := w.states[revision]
	if !known {
		return nil, fmt.Errorf("there was no revision %d; the last one is %d", revision, w.last)
	}
	return state, nil
}

// awaitRevisions waits until count more revisions were written, or Run has ended.
func (w *Workload) awaitRevisions(count int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for to := w.last + kv.Revision(count); w.last < to && !w.finished; {
		w.advanced.Wait()
	}
}

// Mirror rebuilds the keys of a Workload from a watch that begins with the initial state (Subscription.Initial). It
// fails at the first revision at which its keys differ from the store's.
type Mirror struct {
	Workload *Workload
	Slow     *rand.Rand // if not nil, the mirror pauses at random
	Starts   int        // how often the watch began to send the initial state

	initialRevision  kv.Revision // the revision of the initial keys, while they arrive
	completeRevision kv.Revision // the last revision that is complete
	keys             map[string]string
}

// ErrMirrored ends the watch of a mirror that has received the last key.
var ErrMirrored = errors.New("all is mirrored")

// InitialState implements store.WatchSink.
func (m *Mirror) InitialState(p store.InitialPart) error {
	if p.Kind == store.InitialBegin {
		if p.Revision < m.completeRevision || len(p.Keys) > 0 {
			return fmt.Errorf("revision %d begins with %d keys after %d", p.Revision, len(p.Keys), m.completeRevision)
		}
		m.Starts++
		m.initialRevision, m.keys = p.Revision, map[string]string{}
		return nil
	}
	if p.Revision != m.initialRevision {
		return fmt.Errorf("%s of revision %d among those of %d", p.Kind, p.Revision, m.initialRevision)
	}
	for _, k := range p.Keys {
		if _, twice := m.keys[k.Key]; twice {
			return fmt.Errorf("the present key %s came twice", k.Key)
		}
		m.keys[k.Key] = k.Value
	}
	if p.Kind == store.InitialEnd {
		m.initialRevision = 0
		return m.checkAt(p.Revision)
	}
	m.pauseAtRandom()
	return nil
}

// Changes implements store.WatchSink.
func (m *Mirror) Changes(events []kv.Event) error {
	for i, e := range events {
		if e.KV.Mod <= m.completeRevision || m.initialRevision != 0 {
			return fmt.Errorf("revision %d came after %d, while the keys of %d came", e.KV.Mod, m.completeRevision,
				m.initialRevision)
		}
		if e.Type == kv.DeleteEvent {
			delete(m.keys, e.KV.Key)
		} else {
			m.keys[e.KV.Key] = e.KV.Value
		}
		if i+1 == len(events) || events[i+1].KV.Mod != e.KV.Mod {
			if err := m.checkAt(e.KV.Mod); err != nil {
				return err
			}
		}
	}
	m.pauseAtRandom()
	return nil
}

// Progress implements store.WatchSink.
func (m *Mirror) Progress(revision kv.Revision, _ paxos.NodeID) error {
	if revision < m.completeRevision || m.initialRevision != 0 {
		return fmt.Errorf("a progress to %d came after %d, while the keys of %d came", revision, m.completeRevision,
			m.initialRevision)
	}
	return m.checkAt(revision)
}

// checkAt records that a revision is complete, and compares the mirror with the store at that revision.
func (m *Mirror) checkAt(revision kv.Revision) error {
	m.completeRevision = revision
	want, err := m.Workload.keysAt(revision)
	if err != nil {
		return err
	}
	if !maps.Equal(m.keys, want) {
		return fmt.Errorf("at revision %d the mirror has %s", revision, difference(m.keys, want))
	}
	if _, done := m.keys[lastKey]; done {
		return ErrMirrored
	}
	return nil
}

func difference(got, want map[string]string) string {
	var list []string
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if value, found := got[key]; !found || value != want[key] {
			list = append(list, fmt.Sprintf("%s=%q (%v), not %q", key, value, found, want[key]))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(got)) {
		if _, found := want[key]; !found {
			list = append(list, key+", which is gone")
		}
	}
	return strings.Join(list, "; ")
}

func (m *Mirror) pauseAtRandom() {
	if m.Slow != nil && m.Slow.IntN(10) == 0 {
		m.Workload.awaitRevisions(m.Slow.IntN(100))
	}
}
