package client

import (
	"context"
	"net/http"
	"strconv"
)

// SetQuota adds or replaces the quota of a prefix. Only root may call it. It returns [ErrConflict] if the prefix
// overlaps that of another quota, or if that one has the same label.
func (c *Client) SetQuota(ctx context.Context, prefix string, q Quota, opts ...WriteOption) (w Written, err error) {
	return w, c.sendJSON(ctx, http.MethodPut, "/quotas/"+escapeKey(prefix), q, opts, &w)
}

// RemoveQuota removes the quota of a prefix, and keeps its keys. It returns [ErrNotFound] if there is none.
func (c *Client) RemoveQuota(ctx context.Context, prefix string, opts ...WriteOption) (w Written, err error) {
	return w, c.write(ctx, writeRequest(http.MethodDelete, "/quotas/"+escapeKey(prefix), nil, opts), &w)
}

// Quotas lists the quotas that the caller may read or is bound by, and the room that the store has left.
func (c *Client) Quotas(ctx context.Context, opts ...ReadOption) (q Quotas, err error) {
	return q, c.retry(ctx, c.readRequest("/quotas", opts), &q)
}

// Usage returns what a prefix holds, with up to limit of the largest keys and folders directly below it.
func (c *Client) Usage(ctx context.Context, prefix string, limit int, opts ...ReadOption) (u UsageReport, err error) {
	req := c.readRequest("/usage/"+escapeKey(prefix), opts)
	req.query.Set("limit", strconv.Itoa(limit))
	return u, c.retry(ctx, req, &u)
}
