package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"

	"paxos/paxos"
)

// Read returns a page of the values appended by [Client.Send], in log order, starting at from. The
// zero Cursor is the start of the log. limit is at most 10,000; 0 means 100.
//
// The read is stale: it returns what one learner has applied. A service keeps using the same
// learner while that learner is up.
func (c *Client) Read(ctx context.Context, from Cursor, limit int) (p Page, err error) {
	query := url.Values{"from": {number(max(1, from.Slot))}}
	if from.Position > 0 {
		query.Set("position", strconv.FormatUint(uint64(from.Position), 10))
	}
	if limit != 0 {
		query.Set("limit", strconv.Itoa(limit))
	}
	return p, c.call(ctx, request{method: http.MethodGet, path: "/read", query: query, idempotent: true}, &p)
}

// ReadSlot waits until a slot is applied and returns its values. A slot with a no-op or with other
// commands has none.
func (c *Client) ReadSlot(ctx context.Context, slot paxos.Slot) (p Page, err error) {
	query := url.Values{"slot": {number(slot)}, "limit": {"10000"}}
	req := request{method: http.MethodGet, path: "/read", query: query, idempotent: true, timed: true}
	return p, c.call(ctx, req, &p)
}

// ReadAll yields all applied values, starting at from. It reads page by page, and continues at the
// right place even if another learner answers. It stops after the first error.
func (c *Client) ReadAll(ctx context.Context, from Cursor) iter.Seq2[Value, error] {
	return func(yield func(Value, error) bool) {
		for {
			page, err := c.Read(ctx, from, 1000)
			if err != nil {
				yield(Value{}, err)
				return
			}
			for _, v := range page.Values {
				if !yield(v, nil) {
					return
				}
			}
			if !page.More || len(page.Values) == 0 {
				return
			}
			from = page.Next
		}
	}
}

// Responses returns the last limit outcomes that learners reported to the answering service, oldest
// first. A limit of 0 means 100.
func (c *Client) Responses(ctx context.Context, limit int) (r Responses, err error) {
	query := url.Values{}
	if limit != 0 {
		query.Set("limit", strconv.Itoa(limit))
	}
	return r, c.call(ctx, request{method: http.MethodGet, path: "/get-responses", query: query, idempotent: true}, &r)
}

func number[N ~uint64](n N) string { return strconv.FormatUint(uint64(n), 10) }
