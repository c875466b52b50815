//go:build full

package model

import (
	"paxos/acceptor"
	"paxos/paxos"
)

// doubleWritingAcceptor is a planted bug: an acceptor that writes every promise twice.
type doubleWritingAcceptor struct{ *acceptor.Acceptor }

func (t doubleWritingAcceptor) Step(e paxos.Envelope) paxos.Effects {
	out := t.Acceptor.Step(e)
	for _, r := range out.Persist {
		if r.RecordKind() == paxos.PromisedKind {
			out.Persist = append(out.Persist, r)
		}
	}
	return out
}
