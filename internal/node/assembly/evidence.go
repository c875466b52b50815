package assembly

import (
	"errors"

	"paxos/learner"
)

// keepEvidence saves a learner's state and the evidence, if its loop has ended with a broken invariant.
// It returns err, in that case with the way out.
func (r *running) keepEvidence(err error) error {
	broken, ok := errors.AsType[*learner.InvariantError](err)
	if !ok {
		return err
	}
	config := r.settings.Seeds().Stamp()
	if c := r.configuration(); c != nil {
		config = c.Stamp()
	}
	return r.learner.disk.KeepEvidence(broken, config, r.role.Machine.Freeze())
}
