package etcd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3client"

	"paxos/internal/kv"
)

// newEvents waits for the event at the given revision: every revision but the
// first has events, and etcd sends those of one revision together.
func (s *etcdServer) newEvents(revision kv.Revision) ([]kv.Event, error) {
	var events []kv.Event
	deadline := time.After(etcdTimeout)
	for {
		select {
		case r, open := <-s.all:
			if !open || r.Err() != nil {
				return nil, fmt.Errorf("the watch of everything ended: %w", r.Err())
			}
			for _, e := range r.Events {
				events = append(events, fromEvent(e))
			}
			if n := len(events); n > 0 && events[n-1].KV.Mod >= revision {
				return events, nil
			}
		case <-deadline:
			return nil, fmt.Errorf("no event at revision %d in %v", revision, etcdTimeout)
		}
	}
}

// watch opens a watch for each query, and reads each up to the revision. It opens them all at once, because etcd serves
// lagging watches only ten times a second.
func (s *etcdServer) watch(queries []watchQuery, revision kv.Revision) ([]watchResult, error) {
	// A client in etcd's process has a stream without buffers, which can deadlock when many watches are cancelled. So
	// these watches do not share a stream with s.all, or with later ones.
	client := v3client.New(s.etcd.Server)
	defer func() { _ = client.Close() }() // it returns only its own cancellation
	ctx, cancel := context.WithTimeout(s.ctx, etcdTimeout)
	defer cancel()
	var channels []clientv3.WatchChan
	for _, q := range queries {
		options := []clientv3.OpOption{clientv3.WithRev(int64(q.from)), clientv3.WithPrevKV()}
		if q.span.End != "" {
			options = append(options, clientv3.WithRange(q.span.End))
		}
		channels = append(channels, client.Watch(ctx, q.span.Key, options...))
	}
	results := make([]watchResult, len(queries))
	for i, channel := range channels {
		var err error
		if results[i], err = readWatch(ctx, client, channel, revision); err != nil {
			return nil, fmt.Errorf("%+v: %w", queries[i], err)
		}
	}
	return results, nil
}

// readWatch reads until etcd reports that the watch has reached the revision. etcd reports that only on request, and
// only when all watches have reached it.
func readWatch(ctx context.Context, c clientv3.Watcher, channel clientv3.WatchChan, to kv.Revision) (watchResult,
	error) {
	var got watchResult
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case r, open := <-channel:
			if errors.Is(r.Err(), rpctypes.ErrCompacted) {
				return watchResult{Failure: kv.FailCompacted}, nil
			}
			if !open || r.Err() != nil {
				return watchResult{}, fmt.Errorf("the watch ended: %w", r.Err())
			}
			for _, e := range r.Events {
				got.Events = append(got.Events, fromEvent(e))
			}
			if r.IsProgressNotify() && revisionOf(r.Header) >= to {
				return got, nil
			}
		case <-ticker.C:
			if err := c.RequestProgress(ctx); err != nil {
				return watchResult{}, err
			}
		case <-ctx.Done():
			return watchResult{}, ctx.Err()
		}
	}
}
