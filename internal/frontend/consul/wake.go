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

// historyPatience is how long after its wait a blocking read may still search the history since its index.
const historyPatience = 10 * time.Second

// catalogRead is one read of the catalog.
type catalogRead struct {
	*request
	readOptions
	server *Server
	route  *catalogRoute
	spans  []kv.Span
}

// ranges returns a read like the given one for each span.
func (c *catalogRead) ranges(like kv.Range) (list []kv.Op) {
	for _, like.Span = range c.spans {
		list = append(list, kv.Op{Range: new(like)})
	}
	return list
}

func (c *catalogRead) look(ctx context.Context, set *flat.WatchSet, like kv.Range) (found state, _ error) {
	err := set.UnlessCutOff(ctx, func(ctx context.Context) (err error) {
		found, err = c.server.readBlocking(ctx, c.request, c.fresh, c.ranges(like))
		return err
	})
	return found, err
}

// read is Server.read for the catalog, where only some changes of the keys end the wait.
func (c *catalogRead) read(ctx context.Context) (state, error) {
	if c.after == 0 {
		return c.server.readPromptly(ctx, c.request, c.fresh, c.ranges(kv.Range{}))
	}
	set := c.server.Store.NewWatchSet()
	defer set.Close()
	found, err := c.look(ctx, set, kv.Range{KeysOnly: true})
	if err != nil {
		return state{}, err
	}
	known := min(c.after, found.revision) // the caller's answer is right up to this revision
	var knownDigest []byte
	for {
		found.responses = nil
		changed, err := c.await(ctx, set, known+1, found.revision)
		if store.IsCutOff(err) && found.newest > known && c.fresh != flat.Linearizable {
			return c.server.readPromptly(ctx, c.request, c.fresh, c.ranges(kv.Range{})) // it may be news
		} else if err != nil {
			return state{}, err
		}
		if c.route.watched != nil && knownDigest == nil {
			if old, err := c.look(ctx, set, kv.Range{Revision: known}); err == nil {
				knownDigest = c.digest(old)
			} else if flat.CodeOf(err) != kv.FailCompacted {
				return state{}, err
			}
		}
		if found, err = c.look(ctx, set, kv.Range{}); err != nil {
			return state{}, err
		}
		if knownDigest != nil {
			changed = !slices.Equal(knownDigest, c.digest(found))
		}
		if changed {
			return found, nil
		}
		if known = found.revision; !time.Now().Before(c.until) || c.server.life.Err() != nil {
			found.index = min(found.index, c.after) // callers take another index for a change
			return found, nil
		}
	}
}

// await waits for an event from a revision on that interests the route. It reports false if the wait is over, or the
// node stops. However short the wait, it looks at the events up to the revision through.
func (c *catalogRead) await(ctx context.Context, set *flat.WatchSet, from, through kv.Revision) (bool, error) {
	waiting, cancel := context.WithTimeout(ctx, max(time.Until(c.until), 0)+historyPatience)
	defer cancel()
	defer context.AfterFunc(c.server.life, cancel)()
	interest := catalog.Interest{Aspects: c.route.aspects, Node: c.nodeName()}
	_, err := set.AwaitMatch(waiting, c.by,
		flat.Wait{Spans: c.spans, From: from, Matches: interest.Matches, Until: c.until, Through: through})
	switch {
	case err == nil:
		return true, nil
	case errors.Is(err, flat.ErrNoMatch) || c.server.life.Err() != nil:
		return false, nil
	case waiting.Err() != nil: // a new index spares the caller's next read this history
		return from <= through, ctx.Err()
	}
	return false, err
}

// digest returns a hash of what the route watches in a state.
func (c *catalogRead) digest(found state) []byte {
	hash := sha256.New()
	_ = json.NewEncoder(hash).Encode(c.route.watched(c.list(found))) // shapes can be encoded, and a hash takes all
	return hash.Sum(nil)
}
