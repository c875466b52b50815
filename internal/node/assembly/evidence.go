package assembly

import (
	"context"
	"errors"

	"paxos/learner"
	"paxos/paxos"
)

// keepEvidence saves a learner's state and the evidence, if its loop has ended with a broken invariant. It returns err,
// and in that case adds the remedy.
func (r *instance) keepEvidence(err error) error {
	broken, ok := errors.AsType[*learner.InvariantError](err)
	if !ok {
		return err
	}
	r.hub.Send(broken.Send)
	defer r.awaitSent(broken.Send)
	config := r.settings.Seeds().Stamp()
	if c := r.configuration(); c != nil {
		config = c.Stamp()
	}
	return r.learner.disk.KeepEvidence(broken, config, r.role.Machine.Freeze())
}

func (r *instance) awaitSent(envelopes []paxos.Envelope) {
	ctx, cancel := context.WithTimeout(context.Background(), drainLimit)
	defer cancel()
	for _, e := range envelopes {
		r.hub.Drain(ctx, e.To)
	}
}
