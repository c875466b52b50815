package etcd

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
)

const (
	// noWatcher is the watch id in a refusal, and in a progress response for all watchers.
	noWatcher = -1
	// maxEventsBehind is how many events a watcher may lag, and still count as up to date.
	maxEventsBehind = 8
	// A stream checks for new requests after this many deliveries or bytes, or after one read of the history.
	deliveriesPerRound, bytesPerRound = 64, 32 << 10
)

type watchService struct {
	*Server
	pb.UnimplementedWatchServer
}

// watchStream is one stream with its watchers. One goroutine sends all its responses, so progress never overtakes an
// event, and flow control blocks no other stream.
//
// The stream takes deliveries from its WatchSet. A delivery is the next events of one watcher. A revision that is too
// large for one delivery comes in parts, which are sent as etcd's fragments. A progress response has no events, and
// tells the client up to which revision it has received everything.
type watchStream struct {
	*Server
	stream         pb.Watch_WatchServer
	call           *budgetedCall // the call that stream wraps
	set            *store.WatchSet
	watchers       map[int64]*watcher
	nextID         int64
	sent           int         // bytes of events in this call of sendNext
	authenticated  bool        // the stream's credentials were valid at some time
	highestSent    kv.Revision // the highest revision sent in a header; progress is never lower
	progressWanted kv.Revision // the lowest revision that answers a pending progress request, or 0
	// fragmentRevision is the revision of the last response if that was a fragment, and otherwise 0. Clients join only
	// fragments that follow each other.
	fragmentRevision kv.Revision
}

type watcher struct {
	*store.Watcher
	createdAt     kv.Revision // the store's revision when the watcher was created
	wantsProgress bool
	idle          bool // the watcher had no event since the last call of notifyIdleWatchers
}

// alwaysReady is a closed channel. sendNext returns it to be called again without waiting.
var alwaysReady = func() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

func (s *watchService) Watch(stream pb.Watch_WatchServer) error {
	ctx := stream.Context()
	reserveForParts(ctx)
	call := stream.(*grpc.GenericServerStream[pb.WatchRequest, pb.WatchResponse]).ServerStream.(*budgetedCall)
	w := &watchStream{Server: s.Server, stream: stream, call: call, set: s.store.NewWatchSet(),
		watchers: map[int64]*watcher{}}
	defer w.set.Close()
	requests, readErr := receive(ctx, stream.Recv, 0)
	ticker := time.NewTicker(s.ProgressEvery)
	defer ticker.Stop()
	for {
		ready, err := w.sendNext(ctx)
		if err != nil {
			return err
		}
		select {
		case <-ready:
		case <-ticker.C:
			err = w.notifyIdleWatchers()
		case <-ctx.Done():
			err = rpctypes.ErrGRPCWatchCanceled
		case request, open := <-requests:
			if open {
				err = w.handleRequest(ctx, request)
			} else if requests = nil; !errors.Is(*readErr, io.EOF) {
				err = *readErr
			}
		}
		if err != nil {
			return err
		}
	}
}

// sendNext sends some deliveries. If none are left, it also answers a pending request for progress. It returns a
// channel that is ready when there is more to send.
func (w *watchStream) sendNext(ctx context.Context) (ready <-chan struct{}, _ error) {
	w.sent = 0
	for n := 0; n < deliveriesPerRound && w.sent < bytesPerRound || w.fragmentRevision != 0; n++ {
		d, err := w.set.Next(ctx)
		switch {
		case err != nil:
			return nil, asUnavailable(statusOf(err))
		case d.Watcher == nil:
			return w.set.Ready(), w.answerProgress()
		}
		if err := w.deliver(&d); err != nil || d.FromHistory && w.fragmentRevision == 0 {
			return alwaysReady, err
		}
	}
	return alwaysReady, nil
}

// asUnavailable converts an error to the code Unavailable. Clients then open a new stream, with a new token, and
// continue where they were.
func asUnavailable(err error) error {
	return status.Error(codes.Unavailable, status.Convert(err).Message())
}

func (w *watchStream) send(revision kv.Revision, r *pb.WatchResponse) error {
	r.Header, w.highestSent = w.header(revision), max(w.highestSent, revision)
	return w.stream.Send(r)
}

func (w *watchStream) handleRequest(ctx context.Context, request *pb.WatchRequest) error {
	switch r := request.RequestUnion.(type) {
	case *pb.WatchRequest_CreateRequest:
		return w.create(ctx, r.CreateRequest)
	case *pb.WatchRequest_CancelRequest:
		if target := w.watchers[r.CancelRequest.GetWatchId()]; target != nil {
			return w.cancel(target, &pb.WatchResponse{})
		}
	case *pb.WatchRequest_ProgressRequest:
		w.progressWanted = w.store.Revision()
	}
	return nil
}

func (w *watchStream) create(ctx context.Context, r *pb.WatchCreateRequest) error {
	key, end := string(r.Key), string(r.RangeEnd)
	if key == "" {
		key = "\x00"
	}
	switch {
	case r.StartRevision < 0:
		return w.refuse(rpctypes.ErrCompacted.Error())
	case end != "" && end != "\x00" && key >= end:
		return w.refuse("mvcc: watcher range is empty")
	case r.WatchId != 0 && w.watchers[r.WatchId] != nil:
		return w.refuse("mvcc: duplicate watch ID provided on the WatchStream")
	}
	watch := store.Watch{ID: r.WatchId, Span: kv.FlatSpan(kv.Span{Key: key, End: end}),
		From: kv.Revision(r.StartRevision), Prev: r.PrevKv, InParts: r.Fragment,
		NoPuts:    slices.Contains(r.Filters, pb.WatchCreateRequest_NOPUT),
		NoDeletes: slices.Contains(r.Filters, pb.WatchCreateRequest_NODELETE)}
	if watch.ID == 0 {
		for w.watchers[w.nextID] != nil {
			w.nextID++
		}
		watch.ID = w.nextID
	}
	target := &watcher{wantsProgress: r.ProgressNotify, idle: true}
	call := w.newCall(ctx)
	for call.Next(ctx) {
		target.Watcher, target.createdAt, call.Err = w.set.Add(ctx, call.By, watch)
	}
	err := errorOf(&call)
	loginEnded := errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) || errors.Is(err, rpctypes.ErrGRPCUserEmpty)
	switch {
	case status.Code(err) == codes.Unavailable:
		return err
	case loginEnded && w.authenticated: // a client sends a new token only with a new stream
		return asUnavailable(err)
	case err != nil:
		return w.refuse(err.Error())
	}
	w.authenticated = true
	if w.watchers[watch.ID] = target; r.WatchId == 0 {
		w.nextID++
	}
	w.call.widenQueue(len(w.watchers))
	return w.send(target.createdAt, &pb.WatchResponse{WatchId: watch.ID, Created: true})
}

func (w *watchStream) refuse(reason string) error {
	return w.send(w.store.Revision(),
		&pb.WatchResponse{WatchId: noWatcher, Created: true, Canceled: true, CancelReason: reason})
}

// cancel ends a watcher with a response that may say why.
func (w *watchStream) cancel(target *watcher, r *pb.WatchResponse) error {
	w.set.Remove(target.Watcher)
	delete(w.watchers, target.ID)
	r.WatchId, r.Canceled, w.fragmentRevision = target.ID, true, 0
	return w.send(w.store.Revision(), r)
}

// deliver sends the events of a delivery, or cancels its watcher if the delivery holds an error.
func (w *watchStream) deliver(d *store.Delivery) error {
	target := w.watchers[d.Watcher.ID]
	if e, ok := errors.AsType[*serve.Error](d.Err); ok && e.Code == kv.FailCompacted {
		r := &pb.WatchResponse{CompactRevision: int64(store.CompactedOf(e))}
		if e.Hint == store.HintInParts {
			r.CancelReason = e.Detail + "; " + e.Hint
		}
		return w.cancel(target, r)
	} else if d.Err != nil {
		return w.cancel(target, &pb.WatchResponse{CancelReason: statusOf(d.Err).Error()})
	}
	events := d.Events
	switch {
	case d.IsPart && len(events) > 0:
		return w.sendEvents(target, events[0].KV.Mod, events, d.More)
	case w.fragmentRevision != 0 && !d.More: // the watcher's filters removed all events of the last part
		revision := w.fragmentRevision
		w.fragmentRevision = 0
		return w.send(revision, &pb.WatchResponse{WatchId: target.ID})
	}
	// As in etcd, a watcher that keeps up gets one response for each revision.
	for len(events) > 0 && len(events) <= maxEventsBehind && events[0].KV.Mod > target.createdAt {
		first := events[0].KV.Mod
		n := slices.IndexFunc(events, func(e kv.Event) bool { return e.KV.Mod != first })
		if n < 0 {
			return w.sendEvents(target, first, events, false)
		}
		if err := w.sendEvents(target, first, events[:n], false); err != nil {
			return err
		}
		events = events[n:]
	}
	return w.sendEvents(target, d.Revision, events, false)
}

// sendEvents sends one response, or fragments of it. With more, the next call continues the response.
func (w *watchStream) sendEvents(target *watcher, revision kv.Revision, events []kv.Event, more bool) error {
	for len(events) > 0 {
		n := len(events)
		if target.InParts {
			n = eventsPerFragment(events, target.Prev)
		}
		r := eventResponse{header: w.headerFields(revision), watchID: target.ID, fragment: more || n < len(events),
			prev: target.Prev, events: events[:n]}
		if w.fragmentRevision = 0; r.fragment {
			w.fragmentRevision = revision
		}
		w.sent += store.EventsSize(r.events)
		events, target.idle, w.highestSent = events[n:], false, max(w.highestSent, revision)
		if err := w.stream.SendMsg(&r); err != nil {
			return err
		}
	}
	return nil
}

// eventsPerFragment returns how many of the first events fit into a fragment, but at least 1.
func eventsPerFragment(events []kv.Event, prev bool) int {
	size := 0
	for i := range events {
		if size += framingBytes + eventSize(&events[i], prev); size > defaultRequestBytes && i > 0 {
			return i
		}
	}
	return len(events)
}

// answerProgress answers a request for progress as soon as all watchers have caught up. As with etcd there is no
// answer without a watcher, or with one that begins in the future.
func (w *watchStream) answerProgress() error {
	if len(w.watchers) == 0 {
		w.progressWanted = 0
	}
	if w.progressWanted == 0 {
		return nil
	}
	revision, ok := w.set.Progress(max(w.progressWanted, w.highestSent))
	if !ok {
		return nil
	}
	w.progressWanted = 0
	for _, target := range w.watchers {
		if target.From > revision {
			return nil
		}
	}
	return w.send(revision, &pb.WatchResponse{WatchId: noWatcher})
}

// notifyIdleWatchers sends the revision to each watcher that has asked for progress notifications, and has had no
// event for an interval.
func (w *watchStream) notifyIdleWatchers() error {
	for _, target := range w.watchers {
		if target.wantsProgress && target.idle {
			if revision, ok := w.set.ProgressOf(target.Watcher); ok && revision >= max(w.highestSent, target.From) {
				if err := w.send(revision, &pb.WatchResponse{WatchId: target.ID}); err != nil {
					return err
				}
			}
		}
		target.idle = true
	}
	return nil
}
