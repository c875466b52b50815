package storeio

import (
	"errors"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
)

// EscapedKey returns the parameter of the route /kv/*key as it was sent. Gin includes the slash before the parameter;
// any further slash belongs to the key.
func EscapedKey(c *gin.Context) string { return strings.TrimPrefix(c.Param("key"), "/") }

// Token reads ?token=, which identifies a caller's place in the queue of a lock or an election.
func Token(c *gin.Context, needed bool) (kv.Revision, error) {
	n, err := httpio.Number(c, "token", 0)
	_, given := c.GetQuery("token")
	if err == nil && n == 0 && (needed || given) {
		err = httpio.BadRequest(errors.New("parameter token is needed; tokens begin at 1"),
			"use the token that POST returned")
	}
	return kv.Revision(n), err
}

// ConditionHeaders are the headers that only writes of keys accept.
var ConditionHeaders = []string{"If-Match", "If-None-Match", api.HeaderFence}

// ParseCall parses the options common to all writes.
func (e *Endpoint) ParseCall(c *gin.Context) (store.Call, error) {
	timeout, err := e.ParseTimeout(c)
	if err != nil {
		return store.Call{}, err
	}
	key, err := IdempotencyKey(KeyHeader(c), "")
	if err != nil {
		return store.Call{}, httpio.BadRequest(err, "")
	}
	return store.Call{Caller: CallerOf(c), Key: key, Timeout: timeout}, nil
}

// KeyHeader returns the header Idempotency-Key.
func KeyHeader(c *gin.Context) []string { return c.Request.Header.Values("Idempotency-Key") }

// IdempotencyKey returns the key from the header, or else from the body's field. An empty or repeated header, or one
// that differs from the field, is an error, because the sender relies on the key.
func IdempotencyKey(header []string, field string) (string, error) {
	switch {
	case len(header) == 0:
		return field, nil
	case len(header) > 1 || header[0] == "":
		return "", errors.New("the Idempotency-Key header is empty, or there is more than one")
	case field != "" && field != header[0]:
		return "", errors.New(`the Idempotency-Key header differs from the field "key"`)
	}
	return header[0], nil
}

// JSONBytes returns the size limit of a body that holds values as JSON, where a character takes at most six bytes.
func (e *Endpoint) JSONBytes() int64 { return 6*int64(e.Settings.MaxValueBytes) + httpio.MessageBytes }
