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
	"paxos/internal/store/flat"
	"paxos/internal/store/query"
)

const (
	// noWatcher is the watch id in a refusal, and in a progress response for all watchers.
	noWatcher = -1
	// fewEvents is how far a watcher may be behind and still count as one that keeps up.
	fewEvents = 8
	// A stream checks for new requests after this many deliveries or bytes, or after one read of the history.
	turnDeliveries, turnBytes = 64, 32 << 10
)

type watchService struct {
	*Server
	pb.UnimplementedWatchServer
}

// watchStream is one stream with its watchers. One goroutine sends all its responses, so progress never overtakes an
// event, and flow control blocks no other stream.
type watchStream struct {
	*Server
	stream   pb.Watch_WatchServer
	call     *budgetedCall // the call that stream wraps
	set      *flat.WatchSet
	watchers map[int64]*watcher
	nextID   int64
	sent     int         // bytes of events in this turn
	admitted bool        // the stream's credentials were valid at some time
	told     kv.Revision // the highest revision sent in a header; progress is never lower
	asked    kv.Revision // the lowest revision that answers a pending progress request, or 0
	// unfinished is the revision of the last response if that was a fragment, or else 0. Clients join only fragments
	// that follow each other.
	unfinished kv.Revision
}

type watcher struct {
	*flat.Watcher
	begun  kv.Revision // the store's revision when the watcher was created
	notify bool
	quiet  bool // it had no event since the last tick
}

var alwaysReady = func() <-chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

func (s *watchService) Watch(stream pb.Watch_WatchServer) error {
	ctx := stream.Context()
	sendsInParts(ctx)
	call := stream.(*grpc.GenericServerStream[pb.WatchRequest, pb.WatchResponse]).ServerStream.(*budgetedCall)
	w := &watchStream{Server: s.Server, stream: stream, call: call, set: s.store.NewWatchSet(),
		watchers: map[int64]*watcher{}}
	defer w.set.Close()
	requests, ended := receive(ctx, stream.Recv, 0)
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
			err = w.notify()
		case <-ctx.Done():
			err = rpctypes.ErrGRPCWatchCanceled
		case request, open := <-requests:
			if open {
				err = w.take(ctx, request)
			} else if requests = nil; !errors.Is(*ended, io.EOF) {
				err = *ended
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
	for n := 0; n < turnDeliveries && w.sent < turnBytes || w.unfinished != 0; n++ {
		d, err := w.set.Next(ctx)
		switch {
		case err != nil:
			return nil, reopen(statusOf(err))
		case d.Watcher == nil:
			return w.set.Ready(), w.answerProgress()
		}
		if err := w.deliver(&d); err != nil || d.FromHistory && w.unfinished == 0 {
			return alwaysReady, err
		}
	}
	return alwaysReady, nil
}

// reopen converts an error to Unavailable. Clients then open a new stream, with a new token, and continue where they
// were.
func reopen(err error) error { return status.Error(codes.Unavailable, status.Convert(err).Message()) }

func (w *watchStream) send(revision kv.Revision, r *pb.WatchResponse) error {
	r.Header, w.told = w.header(revision), max(w.told, revision)
	return w.stream.Send(r)
}

func (w *watchStream) take(ctx context.Context, request *pb.WatchRequest) error {
	switch r := request.RequestUnion.(type) {
	case *pb.WatchRequest_CreateRequest:
		return w.create(ctx, r.CreateRequest)
	case *pb.WatchRequest_CancelRequest:
		if one := w.watchers[r.CancelRequest.GetWatchId()]; one != nil {
			return w.cancel(one, &pb.WatchResponse{})
		}
	case *pb.WatchRequest_ProgressRequest:
		w.asked = w.store.Revision()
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
	watch := flat.Watch{ID: r.WatchId, Span: kv.FlatSpan(kv.Span{Key: key, End: end}),
		From: kv.Revision(r.StartRevision), Prev: r.PrevKv, InParts: r.Fragment,
		NoPuts:    slices.Contains(r.Filters, pb.WatchCreateRequest_NOPUT),
		NoDeletes: slices.Contains(r.Filters, pb.WatchCreateRequest_NODELETE)}
	if watch.ID == 0 {
		for w.watchers[w.nextID] != nil {
			w.nextID++
		}
		watch.ID = w.nextID
	}
	one := &watcher{notify: r.ProgressNotify, quiet: true}
	call := w.newCall(ctx)
	for call.Next(ctx) {
		one.Watcher, one.begun, call.Err = w.set.Add(ctx, call.By, watch)
	}
	err := errorOf(&call)
	loginEnded := errors.Is(err, rpctypes.ErrGRPCInvalidAuthToken) || errors.Is(err, rpctypes.ErrGRPCUserEmpty)
	switch {
	case status.Code(err) == codes.Unavailable:
		return err
	case loginEnded && w.admitted: // a client sends a new token only with a new stream
		return reopen(err)
	case err != nil:
		return w.refuse(err.Error())
	}
	w.admitted = true
	if w.watchers[watch.ID] = one; r.WatchId == 0 {
		w.nextID++
	}
	w.call.widenQueue(len(w.watchers))
	return w.send(one.begun, &pb.WatchResponse{WatchId: watch.ID, Created: true})
}

func (w *watchStream) refuse(reason string) error {
	return w.send(w.store.Revision(),
		&pb.WatchResponse{WatchId: noWatcher, Created: true, Canceled: true, CancelReason: reason})
}

// cancel ends a watcher with a response that may say why.
func (w *watchStream) cancel(one *watcher, r *pb.WatchResponse) error {
	w.set.Remove(one.Watcher)
	delete(w.watchers, one.ID)
	r.WatchId, r.Canceled, w.unfinished = one.ID, true, 0
	return w.send(w.store.Revision(), r)
}

func (w *watchStream) deliver(d *flat.Delivery) error {
	one := w.watchers[d.Watcher.ID]
	if e, ok := errors.AsType[*serve.Error](d.Err); ok && e.Code == kv.FailCompacted {
		r := &pb.WatchResponse{CompactRevision: int64(store.CompactedOf(e))}
		if e.Hint == flat.HintInParts {
			r.CancelReason = e.Detail + "; " + e.Hint
		}
		return w.cancel(one, r)
	} else if d.Err != nil {
		return w.cancel(one, &pb.WatchResponse{CancelReason: statusOf(d.Err).Error()})
	}
	events := d.Events
	switch {
	case d.IsPart && len(events) > 0:
		return w.sendEvents(one, events[0].KV.Mod, events, d.More)
	case w.unfinished != 0 && !d.More: // the watcher's filters have left nothing of the last part
		revision := w.unfinished
		w.unfinished = 0
		return w.send(revision, &pb.WatchResponse{WatchId: one.ID})
	}
	// As in etcd, a watcher that keeps up gets one response for each revision.
	for len(events) > 0 && len(events) <= fewEvents && events[0].KV.Mod > one.begun {
		first := events[0].KV.Mod
		n := slices.IndexFunc(events, func(e kv.Event) bool { return e.KV.Mod != first })
		if n < 0 {
			return w.sendEvents(one, first, events, false)
		}
		if err := w.sendEvents(one, first, events[:n], false); err != nil {
			return err
		}
		events = events[n:]
	}
	return w.sendEvents(one, d.Revision, events, false)
}

// sendEvents sends one response, or fragments of it. With more, the next call continues the response.
func (w *watchStream) sendEvents(one *watcher, revision kv.Revision, events []kv.Event, more bool) error {
	for len(events) > 0 {
		n := len(events)
		if one.InParts {
			n = fitting(events, one.Prev)
		}
		r := eventResponse{header: w.headerFields(revision), watchID: one.ID, fragment: more || n < len(events),
			prev: one.Prev, events: events[:n]}
		if w.unfinished = 0; r.fragment {
			w.unfinished = revision
		}
		w.sent += query.EventsSize(r.events)
		events, one.quiet, w.told = events[n:], false, max(w.told, revision)
		if err := w.stream.SendMsg(&r); err != nil {
			return err
		}
	}
	return nil
}

// fitting returns how many of the first events fit into a fragment, but at least 1.
func fitting(events []kv.Event, prev bool) int {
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
		w.asked = 0
	}
	if w.asked == 0 {
		return nil
	}
	revision, ok := w.set.Progress(max(w.asked, w.told))
	if !ok {
		return nil
	}
	w.asked = 0
	for _, one := range w.watchers {
		if one.From > revision {
			return nil
		}
	}
	return w.send(revision, &pb.WatchResponse{WatchId: noWatcher})
}

// notify sends the revision to each watcher that has asked for progress notifications, and has had no event for an
// interval.
func (w *watchStream) notify() error {
	for _, one := range w.watchers {
		if one.notify && one.quiet {
			if revision, ok := w.set.ProgressOf(one.Watcher); ok && revision >= max(w.told, one.From) {
				if err := w.send(revision, &pb.WatchResponse{WatchId: one.ID}); err != nil {
					return err
				}
			}
		}
		one.quiet = true
	}
	return nil
}
