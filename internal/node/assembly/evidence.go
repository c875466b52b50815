package assembly

import (
	"context"
	"errors"

	"paxos/learner"
	"paxos/paxos"
)

// keepEvidence handles the error with which the node's loop has ended. If err is a learner's broken invariant,
// keepEvidence sends the messages that let other learners see the violation, saves the state and the error on disk, and
// returns err with advice for the operator. It returns any other error unchanged.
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
