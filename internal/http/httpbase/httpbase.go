// Package httpbase has what all HTTP ports of a node share: limits, credentials, the statuses of errors, the guard
// against other sites' pages, and the log of faults.
//
// It has no endpoint and does not import gin. The front ends (internal/frontend/rest, internal/frontend/edge) use it, and so does the
// client of the learners (internal/store/learners).
package httpbase

import (
	"encoding/base64"
	"net"
	"strings"

	"paxos/internal/base/codec"
	"paxos/internal/security/certs"
	"paxos/internal/store"
	"paxos/kv"
	"paxos/paxos"
)

const (
	// FewBytes bounds the header of a request, and a body that holds no value.
	FewBytes = 64 << 10
	// PartBytes is the most that is written under one deadline.
	PartBytes = 64 << 10
	// HeaderCertificate tells a learner whose certificate a client service has verified.
	HeaderCertificate = "Paxos-Certificate"
	// Minimal, in the header Prefer (RFC 7240), asks for only the holder of a queue and the requested place. A learner
	// that does not know it returns the whole queue.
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
		return store.Credentials{Certificate: peer.User}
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
