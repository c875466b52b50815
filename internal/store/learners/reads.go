package learners

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxos/client"
	"paxos/internal/httpbase"
	"paxos/internal/store"
	"paxos/kv"
	"paxos/paxos"
)

// parameters returns the query parameters of a read, except its timeout.
func parameters(r store.Read) url.Values {
	query := url.Values{"consistency": {string(cmp.Or(r.Consistency, store.Linearizable))}}
	if r.MaxAge != 0 {
		query.Set("max_age", r.MaxAge.String())
	}
	if r.Seen != 0 {
		query.Set("session_token", httpbase.SessionToken(r.Seen))
	}
	return query
}

// get asks learners for something in JSON.
func (c *Client) get(ctx context.Context, read store.Read, path string, query url.Values, into any) error {
	got, err := c.Ask(ctx, Question{Method: http.MethodGet, Token: read.Caller.Token, Timeout: c.Timeout(read.Timeout),
		Header: http.Header{"Accept": {"application/json"}}, Path: func(share time.Duration) string {
			query.Set("timeout", share.String())
			return path + "?" + query.Encode()
		}})
	if err != nil {
		return err
	}
	return got.decode(into)
}

// decode reads a whole answer: JSON, or a problem.
func (a *Answer) decode(into any) error {
	defer a.Close()
	if a.Status == http.StatusOK {
		in := io.Reader(bytes.NewReader(a.Body))
		if a.Rest != nil {
			in = io.MultiReader(in, a.Rest)
		}
		err := json.NewDecoder(in).Decode(into)
		client.RestoreKeys(into)
		return err
	}
	var p client.Problem
	if err := json.Unmarshal(a.Body, &p); err != nil {
		return fmt.Errorf("a learner answered %d", a.Status)
	}
	e := &store.Error{Code: store.Code(p.Kind()), Detail: p.Detail, Hint: p.Hint, Answering: p.Answering,
		Needed: p.Needed}
	if n, err := strconv.ParseUint(a.Header.Get(client.HeaderCompacted), 10, 64); err == nil {
		e.Compacted = kv.Revision(n)
	}
	return e
}

// rangeParameters are those of a read of a span, whose key is in the path. A range of one key is answered as JSON,
// whether it is there or not.
func rangeParameters(read store.Read, span kv.Span) url.Values {
	query := parameters(read)
	query.Set("end", cmp.Or(span.End, span.Key+"\x00"))
	return query
}

// Range implements store.Reads.
func (c *Client) Range(ctx context.Context, read store.Read, what kv.Range) (out kv.RangeResult, source store.Source,
	err error) {
	if what.Selects() {
		return out, source, store.Invalid(errors.New("a range with a sort or a filter is not supported over REST"), "")
	}
	query := rangeParameters(read, what.Span)
	if what.Revision != 0 {
		query.Set("revision", strconv.FormatUint(uint64(what.Revision), 10))
	}
	for name, set := range map[string]bool{"keys_only": what.KeysOnly, "count_only": what.CountOnly} {
		if set {
			query.Set(name, "")
		}
	}
	for {
		limit := pageOfRange
		if what.Limit != 0 {
			limit = min(limit, what.Limit-len(out.KVs))
		}
		query.Set("limit", strconv.Itoa(limit))
		var page client.Keys
		if err := c.get(ctx, read, "/kv/"+url.PathEscape(what.Key), query, &page); err != nil {
			return out, source, err
		}
		if out.KVs == nil {
			source = sourceOf(page.Freshness)
			out.Revision, out.Count = kv.Revision(page.Revision), int(page.Count)
		}
		for _, k := range page.Keys {
			out.KVs = append(out.KVs, keyValue(k))
		}
		out.More = page.More
		if !page.More || what.Limit != 0 && len(out.KVs) >= what.Limit {
			return out, source, nil
		}
		query.Set("page", page.Page)
	}
}

// pageOfRange is how many keys are asked for at once.
const pageOfRange = 10000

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

func sourceOf(f client.Freshness) store.Source {
	s := store.Source{Consistency: store.Consistency(f.Consistency), Learner: f.Learner,
		Revision: kv.Revision(f.Revision), Applied: f.Applied, Age: -1}
	if f.Age != nil {
		s.Age = *f.Age
	}
	return s
}

// Place implements store.Reads.
func (c *Client) Place(ctx context.Context, read store.Read, q kv.Queue, place store.Place) (store.Place, error) {
	query := url.Values{}
	if read.Seen != 0 {
		query = parameters(read)
	}
	query.Set("token", strconv.FormatUint(uint64(place.Token), 10))
	// While the server stops, there must be time left to leave the queue.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.Life, cancel)()
	err := c.persist(ctx, read.Timeout, func(share time.Duration) (done bool, err error) {
		var queue client.Queue
		err = c.getLate(ctx, read.Caller, http.Header{"Prefer": {httpbase.Minimal}}, store.QueuePath(q, place.Name),
			query, share, &queue)
		if err == nil {
			place = place.In(placesOf(queue))
		}
		return place.Ahead == 0, err
	})
	return place, err
}

func placesOf(queue client.Queue) (places []kv.Place) {
	if queue.Holder != nil {
		queue.Queue = append(queue.Queue, *queue.Holder)
	}
	for _, p := range queue.Queue {
		places = append(places, kv.Place{Name: p.Name, Token: kv.Revision(p.Token), Key: p.Key, Lease: p.Lease,
			Value: p.Value,
			Ahead: p.Ahead})
	}
	return places
}

// Lease implements store.Reads.
func (c *Client) Lease(ctx context.Context, read store.Read, id kv.LeaseID) (out store.Lease, err error) {
	var gone error
	err = c.persist(ctx, read.Timeout, func(share time.Duration) (bool, error) {
		var lease client.Lease
		err := c.getLate(ctx, read.Caller, nil, "/lease/"+id.String(), parameters(read), share, &lease)
		var e *store.Error
		if errors.As(err, &e) && e.Code == store.NoLease {
			gone, err = err, nil
		}
		out = store.Lease{LeaseInfo: kv.LeaseInfo{ID: lease.ID, TTL: paxos.LogTime(lease.TTL), Keys: lease.Keys},
			Remaining: paxos.LogTime(lease.Remaining)}
		return true, err
	})
	return out, errors.Join(err, gone)
}

// Outcome implements store.Reads.
func (c *Client) Outcome(ctx context.Context, read store.Read, key string, name paxos.CommandName) (store.Outcome,
	error) {
	query := parameters(read)
	query.Set("session", name.Session.String())
	query.Set("sequence", strconv.FormatUint(uint64(name.Sequence), 10))
	if key != "" {
		query.Set("key", key)
	}
	var o client.Outcome
	err := c.get(ctx, read, "/outcome", query, &o)
	return store.Outcome{Status: o.Status, Revision: kv.Revision(o.Revision), Command: store.Command{Key: key,
			CommandName: paxos.CommandName{Session: o.Session, Sequence: o.Sequence}, Slot: o.Slot,
			Position: o.Position}},
		err
}

// persist repeats ask until it is done or the time is over. It returns the last error if no call succeeded.
func (c *Client) persist(ctx context.Context, timeout time.Duration,
	ask func(share time.Duration) (done bool, err error)) error {
	end, share := time.Now().Add(timeout), timeout
	if len(c.addresses()) > 1 {
		share = timeout / 2 // one that hangs must not use up all of it
	}
	last, answered := errors.New("there was no time to ask a learner"), false
	for pause := firstPause; time.Until(end) > time.Millisecond && ctx.Err() == nil; {
		done, err := ask(min(share, time.Until(end)))
		if err == nil {
			answered = true
			if done {
				break
			}
			continue
		}
		last = err
		if !store.Sleep(ctx, min(pause, time.Until(end))) {
			break
		}
		pause = min(2*pause, mostPause/2)
	}
	if answered {
		return nil
	}
	return last
}

// getLate asks one learner for something in JSON that it may answer late.
func (c *Client) getLate(ctx context.Context, by store.Caller, header http.Header, path string, query url.Values,
	share time.Duration, into any) error {
	query.Set("timeout", min(max(share, time.Millisecond), store.MaxTimeout).String())
	got, err := c.askLate(ctx, by, header, path+"?"+query.Encode(), share)
	if err != nil {
		return err
	}
	return got.decode(into)
}

// askLate sends one learner a request that it may answer late. Halving the remaining time, as Ask does, would turn one
// wait into a dozen requests. If the learner fails, the next call asks another.
func (c *Client) askLate(ctx context.Context, by store.Caller, header http.Header, path string,
	share time.Duration) (*Answer, error) {
	addresses := c.addresses()
	if len(addresses) == 0 {
		return nil, noLearner("no learner is known")
	}
	at := c.waitsAt.Load()
	address := addresses[int(at)%len(addresses)]
	begun := time.Now()
	q := Question{Method: http.MethodGet, Header: header, Token: by.Token,
		Path: func(time.Duration) string { return path }}
	got, err := c.request(ctx, q, address, share)
	if ctx.Err() == nil && (err != nil || got.Status >= http.StatusInternalServerError) {
		c.waitsAt.CompareAndSwap(at, at+1)
	}
	if err != nil {
		return nil, noLearner(c.silence(address, time.Since(begun), err))
	}
	return got, nil
}

// AwaitPlace passes on a user's wait for a place in a queue, and returns the learner's answer.
func (c *Client) AwaitPlace(ctx context.Context, read store.Read, header http.Header, to *url.URL) (got *Answer,
	err error) {
	// The answer must arrive before the user gives up, even if a thousand waits end together. A user who gives up
	// closes the connection and starts over.
	end, query := time.Now().Add(read.Timeout-min(read.Timeout/5, time.Second)), to.Query()
	for range max(1, len(c.addresses())) {
		left := max(time.Until(end), time.Millisecond)
		query.Set("timeout", left.String())
		got, err = c.askLate(ctx, read.Caller, header, to.EscapedPath()+"?"+query.Encode(), left)
		if err == nil && got.Status < http.StatusInternalServerError || time.Now().After(end) {
			break
		}
	}
	return got, err
}
