package storeio

import (
	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/paxos"
)

// EventJSON converts an event to its JSON type. A deletion has only a key and a revision.
func EventJSON(e kv.Event) api.KeyEvent {
	out := api.KeyEvent{Type: "put"}
	if e.Type == kv.DeleteEvent {
		out.Type = "delete"
	}
	out.KV = kvjson.KeyToJSON(e.KV, e.Type == kv.DeleteEvent)
	if e.Prev != nil {
		prev := kvjson.KeyToJSON(*e.Prev, false)
		out.Prev = &prev
	}
	return out
}

// PlaceJSON converts a caller's place in the queue of a lock or an election to its JSON type.
func PlaceJSON(p store.Place) api.Place {
	return api.Place{Name: p.Name, Key: p.Key, Held: p.Held, Token: paxos.Number(p.Token), Lease: p.Lease,
		Value: p.Value, Ahead: p.Ahead}
}

// LeaseJSON converts a lease to its JSON type.
func LeaseJSON(l store.Lease) api.Lease {
	return api.Lease{ID: l.ID, TTL: int64(l.TTL), Remaining: int64(l.Remaining), Keys: l.Keys,
		KeysHidden: l.KeysHidden}.Shown()
}

// CommandJSON converts a command's position in the log to its JSON type. node is the client service that sent it.
func CommandJSON(c serve.Command, node paxos.NodeID) api.Command {
	return api.Command{Slot: c.Slot, Position: c.Position, Session: c.Session, Sequence: c.Sequence,
		IdempotencyKey: c.Key,
		Outcome:        c.OutcomePath(), Client: node, SessionToken: SessionToken(c.Slot)}
}

// OutcomeJSON converts an outcome and its result to their JSON type.
func OutcomeJSON(o store.Outcome) (out api.Outcome, err error) {
	c := o.Command
	out = api.Outcome{Status: o.Status, Slot: c.Slot, Position: c.Position, Session: c.Session, Sequence: c.Sequence,
		Revision: paxos.Number(o.Revision)}
	if o.Result != nil {
		out.Result, err = CompactJSON(resultJSON(*o.Result))
	}
	return out, err
}

// resultJSON returns the fields of an api.Written, api.Leased, api.Placed or api.Problem, except the fields that
// identify the command.
func resultJSON(r kv.Result) any {
	switch {
	case r.Failure != nil:
		return Problem(store.FailureError(r.Failure))
	case r.Place != nil:
		return PlaceJSON(store.Place{Place: *r.Place, Held: r.Place.Ahead == 0})
	case r.Lease != nil:
		return LeaseJSON(store.Lease{LeaseInfo: *r.Lease, Remaining: r.Lease.TTL})
	}
	return struct {
		Revision  paxos.Number   `json:"revision"`
		Succeeded bool           `json:"succeeded"`
		Responses []api.OpAnswer `json:"responses,omitempty"`
	}{paxos.Number(r.Revision), r.Succeeded, withoutEmptyValues(kvjson.ResponsesToJSON(r.Responses, nil))}
}

// withoutEmptyValues omits empty values. A write reads its keys back without values, and the result does not record
// which operations asked for values.
func withoutEmptyValues(answers []api.OpAnswer) []api.OpAnswer {
	for i := range answers {
		for j := range answers[i].Keys {
			if v := answers[i].Keys[j].Value; v != nil && *v == "" {
				answers[i].Keys[j].Value = nil
			}
		}
	}
	return answers
}
