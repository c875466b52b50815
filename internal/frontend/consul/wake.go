package consul

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"paxos/internal/kv"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
	"paxos/internal/store/flat"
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
	spans  []kv.Span
}

// ranges returns a copy of template for each span.
func (c *catalogRead) ranges(template kv.Range) (list []kv.Op) {
	for _, template.Span = range c.spans {
		list = append(list, kv.Op{Range: new(template)})
	}
	return list
}

func (c *catalogRead) readOnce(ctx context.Context, set *flat.WatchSet, template kv.Range) (found readResult, _ error) {
	err := set.UnlessCutOff(ctx, func(ctx context.Context) (err error) {
		found, err = c.server.readBlocking(ctx, c.request, c.fresh, c.ranges(template))
		return err
	})
	return found, err
}

// read is like Server.read, for the catalog, where only some changes of the keys end the wait.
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
	var knownDigest []byte
	for {
		found.responses = nil
		changed, err := c.await(ctx, set, validUpTo+1, found.revision)
		if store.IsCutOff(err) && found.newest > validUpTo && c.fresh != flat.Linearizable {
			return c.server.readNonblocking(ctx, c.request, c.fresh, c.ranges(kv.Range{})) // it may have changed
		} else if err != nil {
			return readResult{}, err
		}
		if c.route.watchedValue != nil && knownDigest == nil {
			if old, err := c.readOnce(ctx, set, kv.Range{Revision: validUpTo}); err == nil {
				knownDigest = c.digest(old)
			} else if flat.CodeOf(err) != kv.FailCompacted {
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
// the node stops. However short the wait, it examines all events up to the revision that the parameter through names.
func (c *catalogRead) await(ctx context.Context, set *flat.WatchSet, from, through kv.Revision) (bool, error) {
	waitCtx, cancel := context.WithTimeout(ctx, max(time.Until(c.deadline), 0)+historySearchTimeout)
	defer cancel()
	defer context.AfterFunc(c.server.serveCtx, cancel)()
	interest := catalog.Interest{Aspects: c.route.aspects, Node: c.nodeName()}
	_, err := set.AwaitMatch(waitCtx, c.caller,
		flat.Wait{Spans: c.spans, From: from, Matches: interest.Matches, Until: c.deadline, Through: through})
	switch {
	case err == nil:
		return true, nil
	case errors.Is(err, flat.ErrNoMatch) || c.server.serveCtx.Err() != nil:
		return false, nil
	case waitCtx.Err() != nil: // report a change, so that the caller's next read skips this history
		return from <= through, ctx.Err()
	}
	return false, err
}

// digest returns a hash of the result of the route's function watchedValue.
func (c *catalogRead) digest(found readResult) []byte {
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode(c.route.watchedValue(c.list(found))) // neither can fail
	return hash.Sum(nil)
}
