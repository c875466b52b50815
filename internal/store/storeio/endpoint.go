// Package storeio reads the keys, callers and options of the store's REST requests, and writes its answers. It builds
// on httpio, has no endpoint, and asks no node.
package storeio

import (
	"errors"
	"strconv"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/logins"
	"paxos/internal/store/storehttp"
)

// Endpoint holds the state that all endpoints of the store share.
type Endpoint struct {
	*httpio.Endpoint
	Node   *store.Node
	Logins *logins.Cache // nil at nodes that serve no keys
}

// Reply is httpio.Reply for answers that may hold keys.
func Reply(c *gin.Context, status int, v any) error {
	b, err := storehttp.CompactJSON(v)
	if err == nil {
		httpio.Send(c, httpio.Response{Status: status, ContentType: "application/json", Body: b})
	}
	return err
}

// RefineError turns an error of the store into a problem (see httpio.RefineErrors).
func RefineError(c *gin.Context, err error) error {
	if store.IsUnauthenticated(err) {
		if ended := RetryableLoginError(c); ended != nil {
			err = ended
		}
	}
	if e, ok := errors.AsType[*serve.Error](err); ok && store.CompactedOf(e) != 0 {
		c.Header(api.HeaderCompacted, numberText(uint64(store.CompactedOf(e))))
	}
	return storehttp.Problem(err)
}

func numberText(n uint64) string { return strconv.FormatUint(n, 10) }
