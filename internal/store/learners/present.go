package learners

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/internal/store"
	"paxos/internal/store/storehttp"
	"paxos/kv"
)

// A client service reads the present keys of a watch from learners as any range, page by page: another learner can
// go on where one died, and those of release 1, which know no watch with present keys, serve it too.

// presentPages is where the next page of the present keys is.
type presentPages struct {
	token string // of the page, "" for the first one
	read  store.Read
}

// tellPresent tells the present keys. If it returns nil and the watch still begins, the user has got its last event,
// or is gone.
func (w *watch) tellPresent(ctx context.Context) error {
	revision, err := store.TellPresent(ctx, w.Span, w.readPresent, func(p store.Present) error {
		w.begun, w.wrote = true, time.Now()
		return w.Present(p)
	})
	switch {
	case ctx.Err() != nil:
		return nil
	case store.IsCompacted(err):
		w.tellResync(0)
		return w.err
	case err != nil:
		return err
	}
	w.Last, w.HasLast, w.begins = uint64(revision), true, false
	return nil
}

// readPresent reads a page, and waits for a learner that can answer: until the first event as long as any request
// does, and then as long as the user stays.
func (w *watch) readPresent(ctx context.Context, ask kv.Range) (kv.RangeResult, error) {
	if ask.Revision == 0 {
		w.pages = presentPages{read: w.Read}
	}
	for pause := firstPause; ; pause = min(2*pause, watchPause) {
		if !w.begun {
			w.pages.read.Timeout = max(time.Until(w.end), time.Millisecond)
		}
		page, err := w.readPage(ctx, ask.Limit)
		final := err == nil || storehttp.Problem(err).Status < http.StatusInternalServerError
		if final || !w.begun && time.Now().Add(pause).After(w.end) || !sleep.For(ctx, pause) {
			return page, err
		}
		if w.tellSilence(); w.err != nil {
			return page, w.err
		}
	}
}

func (w *watch) readPage(ctx context.Context, limit int) (out kv.RangeResult, err error) {
	read := w.pages.read
	query := parameters(read)
	query.Set("end", cmp.Or(w.Span.End, w.Span.Key+"\x00")) // so that even one key is answered as a range
	query.Set("limit", strconv.Itoa(limit))
	if w.pages.token != "" {
		query.Set("page", w.pages.token)
	}
	var keys client.Keys
	ask := Question{Method: http.MethodGet, Header: http.Header{"Accept": {"application/json"}},
		Token: read.Caller.Token, Timeout: w.Timeout(read.Timeout),
		Path: WithTimeout("/kv/"+url.PathEscape(w.Span.Key), query)}
	if err := w.get(ctx, ask, &keys); err != nil {
		return out, err
	}
	out.Revision, out.More = kv.Revision(keys.Revision), keys.Page != ""
	for _, k := range keys.Keys {
		out.KVs = append(out.KVs, keyValue(k))
	}
	// What follows is of a revision that is there already: any learner that has it can answer.
	w.pages = presentPages{keys.Page,
		store.Read{Caller: w.Read.Caller, Freshness: store.Freshness{Consistency: store.Session,
			Seen: keys.Applied - 1}}}
	return out, nil
}

func keyValue(k client.KV) kv.KeyValue {
	out := kv.KeyValue{Key: k.Key, Value: string(k.ValueBase64), Create: kv.Revision(k.Create), Mod: kv.Revision(k.Mod),
		Version: uint64(k.Version)}
	if k.Value != nil {
		out.Value = *k.Value
	}
	if k.Lease != nil {
		out.Lease = *k.Lease
	}
	return out
}
