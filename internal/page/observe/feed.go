package observe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
)

// The bounds of a feed.
const (
	MaxSubscribers = 100
	backlog        = 32   // changes that a subscriber may fall behind before it must resync
	keptEvents     = 1000 // in a snapshot
	keptSamples    = 300
)

// ErrFull means that the feed has MaxSubscribers.
var ErrFull = errors.New("too many subscribers")

// Feed sends the web page live updates of the cluster. Its subscribers share one collector, the goroutine that polls
// the nodes (see collect). The collector runs only while there is a subscriber.
type Feed struct {
	source *Source

	mu          sync.Mutex
	subscribers map[*Subscription]bool
	stop        context.CancelFunc // stops the collector
	state       Update
	number      uint64 // of the last change
}

// NewFeed returns a feed without subscribers.
func NewFeed(source *Source) *Feed {
	return &Feed{source: source, subscribers: map[*Subscription]bool{}}
}

// Subscription receives server-sent events: a snapshot, then numbered changes. A subscriber that falls behind gets the
// event resync and a new snapshot.
type Subscription struct {
	feed   *Feed
	frames chan []byte
	synced bool // it has a snapshot and all changes since; guarded by feed.mu
}

// Frames returns the encoded events.
func (s *Subscription) Frames() <-chan []byte { return s.frames }

// Subscribe adds a subscriber, who must call Close.
func (f *Feed) Subscribe() (*Subscription, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.subscribers) == MaxSubscribers {
		return nil, ErrFull
	}
	s := &Subscription{feed: f, frames: make(chan []byte, backlog)}
	if f.subscribers[s] = true; len(f.subscribers) == 1 {
		ctx, stop := context.WithCancel(context.Background())
		f.stop, f.state = stop, Update{}
		go collect(ctx, f.source, f.publish)
	}
	return s, nil
}

// Close ends the subscription.
func (s *Subscription) Close() {
	f := s.feed
	f.mu.Lock()
	defer f.mu.Unlock()
	if delete(f.subscribers, s); len(f.subscribers) == 0 {
		f.stop()
		f.state = Update{}
	}
}

// publish applies a change and sends it to the subscribers, unless ctx, the collector's context, has ended. It never
// waits for a subscriber.
func (f *Feed) publish(ctx context.Context, change Update) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	f.state.apply(change)
	changed := func() []byte { return nil }
	if !change.empty() {
		f.number++
		changed = sync.OnceValue(func() []byte { return encodeEvent("change", f.number, change) })
	}
	snapshot := sync.OnceValue(func() []byte { return encodeEvent("snapshot", f.number, f.state) })
	for s := range f.subscribers {
		switch {
		case !s.synced:
			s.frames <- snapshot()
			s.synced = true
		case changed() == nil:
		case len(s.frames) == backlog:
			s.discard()
			s.frames <- append([]byte("event: resync\ndata: {}\n\n"), snapshot()...)
		default:
			s.frames <- changed()
		}
	}
}

// discard drops the events that the subscriber has not received yet.
func (s *Subscription) discard() {
	for {
		select {
		case <-s.frames:
		default:
			return
		}
	}
}

func encodeEvent(name string, number uint64, u Update) []byte {
	data, _ := json.Marshal(u) // every field can be encoded
	return fmt.Appendf(nil, "event: %s\nid: %d\ndata: %s\n\n", name, number, data)
}

func (u *Update) empty() bool {
	return u.Nodes == nil && u.Events == nil && u.Skipped == nil && u.Diagnosis == nil && u.Samples == nil &&
		u.Deployment == nil
}

func (u *Update) apply(change Update) {
	if change.Nodes != nil {
		u.Nodes = change.Nodes
	}
	if change.Diagnosis != nil {
		u.Diagnosis = change.Diagnosis
	}
	if change.Deployment != nil {
		u.Deployment = change.Deployment
	}
	u.Events = lastN(append(u.Events, change.Events...), keptEvents)
	u.Samples = lastN(append(u.Samples, change.Samples...), keptSamples)
}

func lastN[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }
