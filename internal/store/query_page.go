package store

import (
	"cmp"
	"context"
	"math"
	"slices"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
)

// PageDivisor limits a page to 1/PageDivisor of the memory budget for callers.
const PageDivisor = 16

// Page asks for the first keys of a range. Unlike the ranges of etcd and Consul, it includes the store's own keys.
type Page struct {
	kv.Range
	// Bytes is the approximate limit for the keys and values. It must not be 0. The first key is always returned.
	Bytes int
	// CountSpan, unless it is zero, is the span whose keys the result counts in place of those of Range.
	CountSpan kv.Span
}

// Read returns the page from one state. Call it in budget.Ticket.Fit, which waits for memory and retries.
func (p Page) Read(ctx context.Context, from Querier, read Read) (kv.RangeResult, Source, error) {
	a, err := from.Query(ctx, read, p.query())
	page := kv.RangeResult{Revision: a.Revision}
	for _, part := range a.Responses {
		if page.Count += part.Count; page.More {
			continue
		} else if page.KVs == nil {
			page.KVs = part.KVs
		} else {
			page.KVs = slices.Concat(page.KVs, part.KVs)
		}
		page.More = part.More
	}
	return page, a.Source, err
}

// query returns the query for the page. A range of a query skips any hidden keys, such as those of locks, unless it
// begins with one. So the span is split at the borders of hidden keys, and each part gets its own range.
func (p Page) query() *Query {
	q := &Query{Kind: QueryRead, Span: p.Span, PageBytes: p.Bytes}
	hasOwnCount := p.CountSpan != kv.Span{}
	for _, span := range p.Split() {
		part := p.Range
		part.Span, part.NoCount = span, p.NoCount || hasOwnCount
		q.Txn.Then = append(q.Txn.Then, kv.Op{Range: &part})
	}
	if hasOwnCount {
		q.Span = p.CountSpan
		q.Txn.Then = append(q.Txn.Then, kv.Op{Range: &kv.Range{Span: p.CountSpan, CountOnly: true}})
	}
	return q
}

// IsPage reports whether a query has the form of a Page.
func (q *Query) IsPage() bool {
	t := &q.Txn
	return q.Kind == QueryRead && q.PageBytes > 0 && len(t.Fences)+len(t.If)+len(t.Else) == 0 &&
		!slices.ContainsFunc(t.Then, func(op kv.Op) bool { return op.Range == nil || op.Range.Selects() })
}

// fillPage answers a query for a page. If the query scans few keys, it first tries with a small limit of bytes. Only if
// the page needs more work does it wait for its turn at a processor.
func (f *answerBuilder) fillPage(ctx context.Context) error {
	if fail := f.view.May(kv.MayRead, f.query.Span); fail != nil {
		return FailureError(fail)
	}
	room, _ := f.ticket.Room()
	bytes := min(int64(f.query.PageBytes), room/PageDivisor)
	if f.view.Tenant() != "" {
		bytes = min(bytes, budget.TenantPageBytes)
	}
	if scannedKeys(f.view, &f.query.Txn.Txn) < manyKeys {
		if isFull, err := f.findPage(min(bytes, budget.LargeBytes)); err != nil {
			return err
		} else if !isFull || bytes <= budget.LargeBytes {
			return f.load()
		}
	}
	return f.ticket.Work(ctx, func() error {
		if _, err := f.findPage(bytes); err != nil {
			return err
		}
		return f.load()
	})
}

// findPage reads the ranges in order. They share one limit of keys and one limit of bytes. It reports whether the bytes
// ran out.
func (f *answerBuilder) findPage(bytes int64) (isFull bool, _ error) {
	f.loads, f.answer.Responses, f.answer.Succeeded = &kv.Loads{}, nil, true
	size, hasEnded := pageSize{maxBytes: bytes, loads: f.loads}, false
	for _, op := range f.query.Txn.Then {
		r := *op.Range
		left := cmp.Or(r.Limit, math.MaxInt) - size.keys
		// Reading one key more than can fit shows whether the range continues.
		r.Limit, r.CountOnly = max(1, min(left, int(bytes/keyOverhead)+1)), r.CountOnly || hasEnded
		got, fail := f.view.Deferring(f.loads).Range(r)
		if fail != nil {
			return false, StateError(f.view, fail)
		}
		wanted := got.KVs[:max(0, min(left, len(got.KVs)))]
		n := size.add(wanted)
		isFull = isFull || n < len(wanted)
		got.More = got.More || n < len(got.KVs)
		hasEnded = hasEnded || got.More
		clear(got.KVs[n:]) // a slow reader must not keep these values
		f.answer.Responses = append(f.answer.Responses, kv.Response{KVs: got.KVs[:n], Count: got.Count, More: got.More})
	}
	return isFull, nil
}

// pageSize adds up the keys of a page.
type pageSize struct {
	maxBytes int64
	loads    *kv.Loads // has the values that are on disk
	keys     int
	bytes    int64 // in memory
}

// add counts the first keys of a list that fit, and returns their number. It cancels the loads of the others.
func (p *pageSize) add(list []kv.KeyValue) (n int) {
	for ; n < len(list); n++ {
		if p.bytes += KeysBytes(list[n : n+1]); p.bytes > p.maxBytes && p.keys+n > 0 {
			break
		}
	}
	n = max(0, p.loads.Shorten(p.keys+n, p.maxBytes)-p.keys)
	p.keys += n
	return n
}
