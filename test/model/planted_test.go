//go:build full

package model

import (
	"paxos/acceptor"
	"paxos/paxos"
)

// twice writes every promise twice.
type twice struct{ *acceptor.Acceptor }

func (t twice) Step(e paxos.Envelope) paxos.Effects {
	out := t.Acceptor.Step(e)
	for _, r := range out.Persist {
		if r.RecordKind() == paxos.PromisedKind {
			out.Persist = append(out.Persist, r)
		}
	}
	return out
}
