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

// Mirrored is the prefix of the keys that a Life writes and a Mirror copies.
const Mirrored = "mirrored/"

// lastKey is written last.
const lastKey = Mirrored + "~last"

// Life writes to a store at random, and knows its keys at every revision. Nobody else may write there.
type Life struct {
	store  *store.Store
	dice   *rand.Rand
	mu     sync.Mutex
	grown  *sync.Cond
	last   kv.Revision
	over   bool
	states map[kv.Revision]map[string]string
}

// NewLife fills a store with more keys than are read at once.
func NewLife(ctx context.Context, s *store.Store, seed uint64) (*Life, error) {
	l := &Life{store: s, dice: rand.New(rand.NewPCG(seed, 0)), states: map[kv.Revision]map[string]string{}}
	l.grown = sync.NewCond(&l.mu)
	puts := make([]kv.Op, lifeKeys)
	for i := range puts {
		puts[i] = kv.Op{Put: &kv.Put{Key: fmt.Sprintf("%s%03d", Mirrored, i), Value: "first"}}
	}
	return l, l.write(ctx, puts...)
}

const lifeKeys = 600

// Run makes random writes, and then writes the last key, which ends a Mirror.
func (l *Life) Run(ctx context.Context, steps int) error {
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.over = true
		l.grown.Broadcast()
	}()
	for n := range steps {
		if err := l.step(ctx, fmt.Sprint(n)); err != nil {
			return fmt.Errorf("step %d: %w", n, err)
		}
	}
	return l.write(ctx, kv.Op{Put: &kv.Put{Key: lastKey}})
}

func (l *Life) step(ctx context.Context, value string) error {
	put := func(key string) kv.Op { return kv.Op{Put: &kv.Put{Key: key, Value: value}} }
	first := l.dice.IntN(lifeKeys - 1)
	key, next := fmt.Sprintf("%s%03d", Mirrored, first), fmt.Sprintf("%s%03d", Mirrored, first+1)
	switch roll := l.dice.IntN(100); {
	case roll < 50:
		return l.write(ctx, put(key))
	case roll < 65:
		return l.write(ctx, kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: key}}})
	case roll < 70:
		return l.write(ctx, kv.Op{Delete: &kv.Delete{Span: kv.Prefix(key[:len(key)-1])}})
	case roll < 80:
		return l.write(ctx, put(key), kv.Op{Delete: &kv.Delete{Span: kv.Span{Key: next}}})
	case roll < 95:
		return l.write(ctx, put("elsewhere"))
	}
	_, err := l.store.Do(ctx, store.Call{}, kv.Compact{Revision: l.last})
	if store.IsCompacted(err) {
		return nil // nothing was written since the last one
	}
	return err
}

// write writes one revision, if it changes anything.
func (l *Life) write(ctx context.Context, ops ...kv.Op) error {
	done, err := l.store.Do(ctx, store.Call{}, kv.Txn{Then: ops})
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	state := maps.Clone(l.states[l.last])
	if state == nil {
		state = map[string]string{}
	}
	for _, op := range ops {
		if op.Put != nil && strings.HasPrefix(op.Put.Key, Mirrored) {
			state[op.Put.Key] = op.Put.Value
		}
		if op.Delete != nil {
			maps.DeleteFunc(state, func(key, _ string) bool {
				return key == op.Delete.Key || op.Delete.End != "" && key >= op.Delete.Key && key < op.Delete.End
			})
		}
	}
	l.last, l.states[done.Revision] = done.Revision, state
	l.grown.Broadcast()
	return nil
}

// at returns the keys at a revision. It waits if the writer has not seen that revision yet.
func (l *Life) at(revision kv.Revision) (map[string]string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.last < revision && !l.over {
		l.grown.Wait()
	}
	state, known := l.states[revision]
	if !known {
		return nil, fmt.Errorf("there was no revision %d; the last one is %d", revision, l.last)
	}
	return state, nil
}

// await waits until so many revisions were written, or all.
func (l *Life) await(more int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for to := l.last + kv.Revision(more); l.last < to && !l.over; {
		l.grown.Wait()
	}
}

// Mirror rebuilds the keys of a Life from a watch with Initial. It fails at the first revision at which its keys differ
// from the store's.
type Mirror struct {
	Life  *Life
	Slow  *rand.Rand // if not nil, the mirror pauses at random
	Begun int        // how often the initial keys came

	of   kv.Revision // the revision of the initial keys, while they arrive
	told kv.Revision // the last revision that is complete
	keys map[string]string
}

// ErrMirrored ends the watch of a mirror that has got the last key.
var ErrMirrored = errors.New("all is mirrored")

// InitialState implements store.WatchSink.
func (m *Mirror) InitialState(p store.InitialPart) error {
	if p.Kind == store.InitialBegin {
		if p.Revision < m.told || len(p.Keys) > 0 {
			return fmt.Errorf("revision %d begins with %d keys after %d", p.Revision, len(p.Keys), m.told)
		}
		m.Begun++
		m.of, m.keys = p.Revision, map[string]string{}
		return nil
	}
	if p.Revision != m.of {
		return fmt.Errorf("%s of revision %d among those of %d", p.Kind, p.Revision, m.of)
	}
	for _, k := range p.Keys {
		if _, twice := m.keys[k.Key]; twice {
			return fmt.Errorf("the present key %s came twice", k.Key)
		}
		m.keys[k.Key] = k.Value
	}
	if p.Kind == store.InitialEnd {
		m.of = 0
		return m.reach(p.Revision)
	}
	m.dawdle()
	return nil
}

// Changes implements store.WatchSink.
func (m *Mirror) Changes(events []kv.Event) error {
	for i, e := range events {
		if e.KV.Mod <= m.told || m.of != 0 {
			return fmt.Errorf("revision %d came after %d, while the keys of %d came", e.KV.Mod, m.told, m.of)
		}
		if e.Type == kv.DeleteEvent {
			delete(m.keys, e.KV.Key)
		} else {
			m.keys[e.KV.Key] = e.KV.Value
		}
		if i+1 == len(events) || events[i+1].KV.Mod != e.KV.Mod {
			if err := m.reach(e.KV.Mod); err != nil {
				return err
			}
		}
	}
	m.dawdle()
	return nil
}

// Progress implements store.WatchSink.
func (m *Mirror) Progress(revision kv.Revision, _ paxos.NodeID) error {
	if revision < m.told || m.of != 0 {
		return fmt.Errorf("a progress to %d came after %d, while the keys of %d came", revision, m.told, m.of)
	}
	return m.reach(revision)
}

// reach compares the mirror with the store at a revision.
func (m *Mirror) reach(revision kv.Revision) error {
	m.told = revision
	want, err := m.Life.at(revision)
	if err != nil {
		return err
	}
	if !maps.Equal(m.keys, want) {
		return fmt.Errorf("at revision %d the mirror has %s", revision, difference(m.keys, want))
	}
	if _, all := m.keys[lastKey]; all {
		return ErrMirrored
	}
	return nil
}

func difference(got, want map[string]string) string {
	var list []string
	for _, key := range slices.Sorted(maps.Keys(want)) {
		if value, there := got[key]; !there || value != want[key] {
			list = append(list, fmt.Sprintf("%s=%q (%v), not %q", key, value, there, want[key]))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(got)) {
		if _, there := want[key]; !there {
			list = append(list, key+", which is gone")
		}
	}
	return strings.Join(list, "; ")
}

func (m *Mirror) dawdle() {
	if m.Slow != nil && m.Slow.IntN(10) == 0 {
		m.Life.await(m.Slow.IntN(100))
	}
}
