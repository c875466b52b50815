package client

import (
	"context"
	"net/http"

	"paxos/client/api"
)

// Losses returns the values that the learner at address has lost. With TLS it needs an operator's certificate.
func (c *Client) Losses(ctx context.Context, address string) (l api.Losses, err error) {
	return l, c.get(ctx, address, "/repair", &l)
}

// SupplyValue sends a lost value to the learner at address, which recognises the value by its hash. It needs no quorum,
// and changes no key. It returns [ErrNotFound] if the learner has not lost such a value.
func (c *Client) SupplyValue(ctx context.Context, address, value string) error {
	req := request{method: http.MethodPut, path: "/repair", idempotent: true, body: []byte(value),
		header: http.Header{"Content-Type": {"application/octet-stream"}}}
	return c.callNode(ctx, address, req, nil, &struct{}{})
}
