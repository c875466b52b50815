package transport

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// AdoptRule adopts the cluster's TLS requirement (a tlsnet.Rule) from a peer's handshake. role is the role in the
// peer's certificate; a peer without a certificate is ignored. Call AdoptRule before the stream carries any message.
func (h *Hub) AdoptRule(peer paxos.NodeID, role paxos.RoleName, header http.Header) error {
	text := header.Get(tlsnet.HeaderRule)
	sameMachine := peer.Machine() != "" && peer.Machine() == h.self.Machine() // such a peer shares this node's policy
	if role == "" || text == "" || h.Dialer.Policy == nil || sameMachine {
		return nil
	}
	rule, err := tlsnet.ParseRule(text)
	if err != nil {
		return fmt.Errorf("header %s: %w", tlsnet.HeaderRule, err)
	}
	h.Dialer.Policy.Adopt(rule)
	return nil
}

// closeAtNewRule closes c when the TLS rule changes, so that the next handshake tells the peer. Call it before building
// the handshake's header, and call stop when the stream has ended. It fails if the rule already forbids c.
func (h *Hub) closeAtNewRule(c Connection) (stop func() bool, err error) {
	rule, ruleCtx := h.Dialer.Policy.Current()
	if c.Role == "" && rule.Require != tlsnet.RequireNone {
		return nil, errors.New("the cluster requires certificates between nodes")
	}
	return context.AfterFunc(ruleCtx, func() { _ = c.Conn.Close() }), nil
}
