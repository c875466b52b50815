package client

import (
	"cmp"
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
// The read is linearizable. Without a quorum, a learner that has caught up since its start answers within two seconds
// with what it has, and the page's Consistency is "stale".
func (c *Client) Read(ctx context.Context, from Cursor, limit int) (Page, error) {
	req := request{method: http.MethodGet, path: "/read", query: url.Values{}, idempotent: true}
	return c.readValues(ctx, from, limit, req)
}

// ReadWith is like [Client.Read], but fails unless the page has the given consistency.
func (c *Client) ReadWith(ctx context.Context, from Cursor, limit int, consistency Consistency) (Page, error) {
	req := c.readRequest("/read", []ReadOption{consistency})
	req.query.Set("consistency", cmp.Or(req.query.Get("consistency"), Linearizable.name))
	return c.readValues(ctx, from, limit, req)
}

func (c *Client) readValues(ctx context.Context, from Cursor, limit int, req request) (p Page, err error) {
	req.query.Set("from", number(max(1, from.Slot)))
	if from.Position > 0 {
		req.query.Set("position", strconv.FormatUint(uint64(from.Position), 10))
	}
	if limit != 0 {
		req.query.Set("limit", strconv.Itoa(limit))
	}
	return p, c.call(ctx, req, &p)
}

// ReadSlot waits until a slot is applied and returns its values. A slot with a no-op or with other
// commands has none.
func (c *Client) ReadSlot(ctx context.Context, slot paxos.Slot) (p Page, err error) {
	query := url.Values{"slot": {number(slot)}, "limit": {"10000"}}
	req := request{method: http.MethodGet, path: "/read", query: query, idempotent: true, acceptsTimeout: true}
	return p, c.call(ctx, req, &p)
}

// ReadAll yields all applied values, starting at from. It reads each page with [Client.Read], and continues at the
// right place even if another learner answers. Without a quorum the values may be stale; [Client.ReadWith] fails
// instead. It stops after the first error.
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
