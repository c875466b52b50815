package consul

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
)

// This file implements blocking reads (Consul's long polls) of the catalog of services. The request names an index, the
// revision of its last answer. The read waits for a later event that concerns its route. For some routes an event does
// not show whether the answer has changed; they have a function watchedValue, whose results are compared by a hash.

// historySearchTimeout is how long after the end of its wait a blocking read may still search the history since its
// index.
const historySearchTimeout = 10 * time.Second

// catalogRead is one read of the catalog.
type catalogRead struct {
	*request
	readOptions
	server *Server
	route  *catalogRoute
	// spans are the keys that the route reads.
	spans []kv.Span
}

// ranges returns a copy of template for each span.
func (c *catalogRead) ranges(template kv.Range) (list []kv.Op) {
	for _, template.Span = range c.spans {
		list = append(list, kv.Op{Range: new(template)})
	}
	return list
}

// readOnce reads the spans with the options of template, without waiting for a change. It fails if the node is cut off.
func (c *catalogRead) readOnce(ctx context.Context, set *store.WatchSet,
	template kv.Range) (found readResult, _ error) {
	err := set.UnlessCutOff(ctx, func(ctx context.Context) (err error) {
		found, err = c.server.readBlocking(ctx, c.request, c.fresh, c.ranges(template))
		return err
	})
	found.revision = cmp.Or(template.Revision, found.revision)
	return found, err
}

// read returns the keys of the route. If the request has an index, read first waits until the route's answer has
// changed after that index, the wait is over, or the node stops. Unlike in Server.read, not every change of the keys
// ends the wait.
func (c *catalogRead) read(ctx context.Context) (readResult, error) {
	if c.minIndex == 0 {
		return c.server.readNonblocking(ctx, c.request, c.fresh, c.ranges(kv.Range{}))
	}
	set := c.server.Store.NewWatchSet()
	defer set.Close()
	found, err := c.readOnce(ctx, set, kv.Range{KeysOnly: true})
	if err != nil {
		return readResult{}, err
	}
	validUpTo := min(c.minIndex, found.revision) // the caller's last answer is valid up to this revision
	// knownDigest is the hash of the route's watchedValue as the caller knows it. It stays nil if the route has no
	// watchedValue, or if that revision is compacted. Then every event that concerns the route counts as a change.
	var knownDigest []byte
	for {
		found.responses = nil
		changed, err := c.await(ctx, set, validUpTo+1, found.revision)
		// A node that is cut off gets no events. If a key is newer than the caller's answer, and the caller accepts
		// stale data, answer with what this node can still read.
		if store.IsCutOff(err) && found.newest > validUpTo && c.fresh != store.Latest {
			return c.server.readNonblocking(ctx, c.request, c.fresh, c.ranges(kv.Range{}))
		} else if err != nil {
			return readResult{}, err
		}
		if c.route.watchedValue != nil && knownDigest == nil {
			if old, err := c.readOnce(ctx, set, kv.Range{Revision: validUpTo}); err == nil {
				knownDigest = c.digest(old)
			} else if serve.CodeOf(err) != kv.FailCompacted {
				return readResult{}, err
			}
		}
		if found, err = c.readOnce(ctx, set, kv.Range{}); err != nil {
			return readResult{}, err
		}
		if knownDigest != nil {
			changed = !slices.Equal(knownDigest, c.digest(found))
		}
		if changed {
			return found, nil
		}
		if validUpTo = found.revision; !time.Now().Before(c.deadline) || c.server.serveCtx.Err() != nil {
			found.index = min(found.index, c.minIndex) // callers would treat a new index as a change
			return found, nil
		}
	}
}

// await waits for an event that concerns the route, at revision from or later. It reports false if the wait is over, or
// the node stops. However short the wait, it examines all events up to the revision through, unless that takes longer
// than historySearchTimeout.
func (c *catalogRead) await(ctx context.Context, set *store.WatchSet, from, through kv.Revision) (bool, error) {
	waitCtx, cancel := context.WithTimeout(ctx, max(time.Until(c.deadline), 0)+historySearchTimeout)
	defer cancel()
	defer context.AfterFunc(c.server.serveCtx, cancel)()
	interest := catalog.Interest{Aspects: c.route.aspects, Node: c.nodeName()}
	_, err := set.AwaitMatch(waitCtx, c.caller,
		store.Wait{Spans: c.spans, From: from, Matches: interest.Matches, Until: c.deadline, Through: through})
	switch {
	case err == nil:
		return true, nil
	case errors.Is(err, store.ErrNoMatch) || c.server.serveCtx.Err() != nil:
		return false, nil
	case waitCtx.Err() != nil: // timed out: report a change, so that the caller's next read skips this history
		return from <= through, ctx.Err()
	}
	return false, err
}

// digest returns a hash of the result of the route's function watchedValue.
func (c *catalogRead) digest(found readResult) []byte {
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode(c.route.watchedValue(c.list(c.decode(found)))) // neither can fail
	return hash.Sum(nil)
}
