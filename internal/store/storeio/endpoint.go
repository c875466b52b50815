// Package storeio has what the store's HTTP ports share: credentials, session tokens, and the statuses of errors. For
// REST and the page it also parses keys, callers and options, and writes answers. It builds on httpio, which does the
// same for any node's requests. It defines no route, and sends no request to another node.
package storeio

import (
	"errors"
	"strconv"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
)

// Endpoint holds what all REST handlers of the store share: the node's part of the store, and its cache of logins.
type Endpoint struct {
	*httpio.Endpoint
	Node   *store.Shared
	Logins *store.LoginCache // nil at nodes that serve no keys
}

// Reply answers with v in JSON. Use it instead of httpio.Reply for an answer that may hold keys: it shows a key that is
// not UTF-8 only in base64, and escapes control characters (see api.ShownJSON).
func Reply(c *gin.Context, status int, v any) error {
	b, err := CompactJSON(v)
	if err == nil {
		httpio.Send(c, httpio.Response{Status: status, ContentType: "application/json", Body: b})
	}
	return err
}

// RefineError turns a handler's error into the body of an error response, a problem in the sense of RFC 9457. If the
// store has refused a cached login that may be out of date, the response invites a retry, which logs in again. If a
// revision was compacted, a header names the first revision of the history. httpio.Fail calls RefineError once it is
// installed with httpio.RefineErrors.
func RefineError(c *gin.Context, err error) error {
	if store.IsUnauthenticated(err) {
		if ended := RetryableLoginError(c); ended != nil {
			err = ended
		}
	}
	if e, ok := errors.AsType[*serve.Error](err); ok && store.CompactedOf(e) != 0 {
		c.Header(api.HeaderCompacted, numberText(uint64(store.CompactedOf(e))))
	}
	return Problem(err)
}

func numberText(n uint64) string { return strconv.FormatUint(n, 10) }
