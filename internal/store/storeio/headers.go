package storeio

import (
	"encoding/base64"
	"errors"
	"net"
	"net/http"
	"strings"

	"paxos/client/api"
	"paxos/internal/base/codec"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/security/auditlog"
	"paxos/internal/security/certs"
	"paxos/internal/store"
	"paxos/paxos"
)

const (
	// HeaderCertificate tells a learner whose certificate a client service has verified.
	HeaderCertificate = "Paxos-Certificate"
	// HeaderStamp adds the certs.Stamp of that certificate.
	HeaderStamp = "Paxos-Certificate-Stamp"
	// HeaderCaller tells a learner from which address a client service got a request, so that the learner can queue
	// callers fairly. It is "-" for the request of a user.
	HeaderCaller = "Paxos-Caller"
	// Minimal, in the header Prefer (RFC 7240), asks for only the holder of a lock and the requester's own place in the
	// lock's queue.
	Minimal = "return=minimal"
)

// SessionToken formats the last slot that a caller has seen as 16 hexadecimal digits, so that tokens sort like slots.
func SessionToken(slot paxos.Slot) string {
	return string(codec.AppendHex(make([]byte, 0, 16), uint64(slot)))
}

// Credentials returns a request's proof of identity. As in etcd, the header Authorization takes precedence over a
// certificate. An unknown scheme proves nothing, and is harmless while the store needs no users.
func Credentials(authorization, address string, peer certs.Names) store.Credentials {
	scheme, text, _ := strings.Cut(authorization, " ")
	text = strings.TrimSpace(text)
	switch {
	case authorization == "" && peer.Operator != "":
		return store.Credentials{Certificate: kv.Root}
	case authorization == "":
		return store.Credentials{Certificate: peer.User, Stamp: peer.Stamp}
	case strings.EqualFold(scheme, "Basic"):
		if b, err := base64.StdEncoding.DecodeString(text); err == nil {
			if name, password, ok := strings.Cut(string(b), ":"); ok {
				host, _, _ := net.SplitHostPort(address)
				return store.Credentials{Name: name, Password: password, Host: host}
			}
		}
	case strings.EqualFold(scheme, "Bearer"):
		return store.Credentials{Token: text}
	}
	return store.Credentials{Token: authorization}
}

// TraceOf returns the headers by which a caller has named a request, or nil.
func TraceOf(h http.Header) *auditlog.Trace {
	first := func(name string) string { // unlike Header.Get, it does not convert the name for each request
		if values := h[name]; len(values) > 0 {
			return values[0]
		}
		return ""
	}
	return auditlog.NewTrace(first(auditlog.HeaderRequestID), first(auditlog.HeaderTraceparent))
}

var statuses = map[serve.Code]int{
	kv.FailFuture:          http.StatusBadRequest,
	kv.FailDuplicateKey:    http.StatusBadRequest,
	store.NoLease:          http.StatusNotFound,
	kv.FailNoKey:           http.StatusNotFound,
	kv.FailUnauthenticated: http.StatusUnauthorized,
	kv.FailDenied:          http.StatusForbidden,
	kv.FailNoUser:          http.StatusNotFound,
	kv.FailNoRole:          http.StatusNotFound,
	kv.FailNoQuota:         http.StatusNotFound,
	kv.FailQuotaConflict:   http.StatusConflict,
	kv.FailNotGranted:      http.StatusNotFound,
	store.NotHeld:          http.StatusConflict,
	kv.FailLeaseExists:     http.StatusConflict,
	kv.FailUserExists:      http.StatusConflict,
	kv.FailRoleExists:      http.StatusConflict,
	kv.FailNotRevocable:    http.StatusConflict,
	kv.FailTwoPasswords:    http.StatusConflict,
	kv.FailLockedOut:       http.StatusConflict,
	kv.FailRootNeeded:      http.StatusConflict,
	kv.FailVersion:         http.StatusConflict,
	kv.FailNotAQueue:       http.StatusConflict,
	kv.FailCompacted:       http.StatusGone,
	store.ConditionFailed:  http.StatusPreconditionFailed,
	kv.FailFenced:          http.StatusPreconditionFailed,
	kv.FailResult:          http.StatusRequestEntityTooLarge,
	kv.FailTooLarge:        http.StatusRequestEntityTooLarge,
	kv.FailWork:            http.StatusRequestEntityTooLarge,
	store.TooManyLogins:    http.StatusTooManyRequests,
	store.ValueLost:        http.StatusInternalServerError,
	kv.FailKeys:            http.StatusInsufficientStorage,
}

// Problem converts an error to the body of an error response (RFC 9457). Unlike httpio.Problem, it knows the HTTP
// statuses of the store's errors, and adds the key's current state if the error carries it.
func Problem(err error) *httpio.ProblemDetails {
	p := httpio.Problem(err)
	e, ok := errors.AsType[*serve.Error](err)
	if !ok {
		return p
	}
	if status := statuses[e.Code]; status != 0 {
		p.Status, p.Title = status, http.StatusText(status)
	}
	if current := store.CurrentOf(e); current != nil {
		p.Current, _ = CompactJSON(kvjson.KeyToJSON(*current, false)) // a key always encodes
	}
	return p
}

// CompactJSON encodes an answer that may hold keys which are not UTF-8. encoding/json would garble such a key, so only
// its base64 form is kept (see api.ShownJSON).
func CompactJSON(v any) ([]byte, error) {
	b, err := httpio.EncodeJSON(v)
	return api.ShownJSON(b), err
}
