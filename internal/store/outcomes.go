package store

import (
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/paxos"
)

// NotSeen is the status of a command that the state has no record of.
const NotSeen = "not-seen"

// Outcome describes how a command ended.
type Outcome struct {
	// Status is the state machine's verdict, "failed", "partly" for a bundle of which some part was not applied, or
	// NotSeen.
	Status   string
	Command  serve.Command
	Revision kv.Revision // the store's revision after the command, unless the command is a bundle
	Result   *kv.Result  // nil if it is unknown, or the command is a bundle
}

// OutcomeOf decodes an outcome of the state machine. A stored result may begin with its owner, the user who sent the
// command, which kv.SplitOwner removes.
func OutcomeOf(o paxos.Outcome) Outcome {
	name := paxos.CommandName{Session: o.Session, Sequence: o.Sequence}
	out := Outcome{Status: o.Verdict.String(),
		Command: serve.Command{CommandName: name, Slot: o.Slot, Position: o.Position}}
	if o.Verdict != paxos.Applied {
		return out
	}
	if err := kv.Unbundle(o, func(part paxos.Outcome) {
		_, part.Result = kv.SplitOwner(part.Result)
		if result, err := kv.DecodeResult(part.Result); err != nil || part.Verdict != paxos.Applied ||
			result.Failure != nil {
			out.Status = "partly"
		}
	}); err == nil {
		return out // Unbundle succeeds only for a bundle, which has no single revision or result
	}
	_, single := kv.SplitOwner(o.Result) // the outcome that a burn returns still has its owner
	result, err := kv.DecodeResult(single)
	if err != nil {
		return out // the result of a burn is itself an outcome
	}
	out.Revision, out.Result = result.Revision, &result
	if result.Failure != nil {
		out.Status = "failed"
	}
	return out
}

// OutcomeIn looks up the outcome of a command in a state: by its idempotency key, or by its name if key is "".
func OutcomeIn(view kv.UserView, key string, name paxos.CommandName) (Outcome, error) {
	o, seen, fail := view.OutcomeOf(name)
	if key != "" {
		o, seen, fail = view.Outcome(key)
	}
	switch {
	case fail != nil:
		return Outcome{}, FailureError(fail)
	case !seen:
		return Outcome{Status: NotSeen}, nil
	}
	return OutcomeOf(o), nil
}
