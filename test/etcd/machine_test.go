package etcd

import (
	"bytes"
	"fmt"

	"paxos/internal/kv"
	"paxos/paxos"
)

// ourMachine adapts our state machine to the interface store, so that it can be compared with etcd. Each command has
// its own slot.
type ourMachine struct {
	m        *kv.Machine
	slot     paxos.Slot
	sequence paxos.Sequence
	next     kv.Revision // the first revision that newEvents has not returned yet
}

func newMachine() (*ourMachine, error) {
	m := &ourMachine{m: kv.New(), next: 1}
	_, err := m.apply(kv.Open{})
	return m, err
}

// apply runs a command as the log would: it encodes and checks the command, applies it, and decodes the result.
func (m *ourMachine) apply(command any) (kv.Result, error) {
	m.slot++
	m.sequence++
	c := paxos.Command{Session: 1, Sequence: m.sequence, Confirmed: m.sequence, Admitted: m.slot, Client: "client", Body: kv.Encode(command)}
	if err := kv.Check(c); err != nil {
		return kv.Result{}, fmt.Errorf("the command is invalid: %w", err)
	}
	entry := paxos.Entry{Slot: m.slot, Value: paxos.Value{Time: paxos.LogTime(m.slot), Commands: []paxos.Command{c}}}
	outcomes, err := m.m.Apply(entry)
	if err != nil {
		return kv.Result{}, err
	}
	if len(outcomes) != 1 || outcomes[0].Verdict != paxos.Applied {
		return kv.Result{}, fmt.Errorf("it was not applied: %+v", outcomes)
	}
	return kv.DecodeResult(outcomes[0].Result)
}

func (m *ourMachine) do(s step) (result, error) {
	switch s.kind {
	case doRange:
		r, fail := m.m.View().Range(s.read)
		if fail != nil {
			return failureResult(fail.Code), nil
		}
		return result{Revision: r.Revision, Responses: []kv.Response{{KVs: r.KVs, Count: r.Count, More: r.More}}}, nil
	case doLease:
		return m.leaseInfo(s.lease), nil
	case doLeases:
		v := m.m.View()
		return result{Revision: v.Revision(), Leases: v.Leases()}, nil
	}
	commands := map[stepKind]any{doTxn: s.txn, doPut: s.txn, doDelete: s.txn,
		doGrant: kv.Grant{ID: s.lease, TTL: s.ttl}, doRevoke: kv.Revoke{ID: s.lease},
		doKeepAlive: kv.KeepAlive{ID: s.lease}, doCompact: kv.Compact{Revision: s.revision}}
	before := m.m.Revision()
	r, err := m.apply(commands[s.kind])
	if err != nil {
		return result{}, fmt.Errorf("ours: %w", err)
	}
	if r.Failure != nil {
		if now := m.m.Revision(); now != before || r.Revision != before {
			return result{}, fmt.Errorf("ours: it failed, and the revision went from %d to %d", before, now)
		}
		return failureResult(r.Failure.Code), nil
	}
	if s.kind == doKeepAlive {
		return m.leaseInfo(s.lease), nil
	}
	a := result{Revision: r.Revision, Responses: r.Responses, Lease: r.Lease}
	if _, txn := commands[s.kind].(kv.Txn); txn {
		a.Succeeded = r.Succeeded // for other steps it only means that nothing failed
	}
	if a.Lease != nil {
		a.Lease.Due, a.Lease.Renewal = 0, 0
	}
	return a, nil
}

func (m *ourMachine) leaseInfo(id kv.LeaseID) result {
	v := m.m.View()
	l, ok := v.Lease(id)
	if !ok {
		return failureResult(kv.FailNoLease)
	}
	l.Due, l.Renewal = 0, 0
	return result{Revision: v.Revision(), Lease: &l}
}

func (m *ourMachine) newEvents(revision kv.Revision) ([]kv.Event, error) {
	got, next := m.events(watchQuery{m.next, allKeys})
	if got.Failure != "" || next != revision+1 {
		return nil, fmt.Errorf("events from %d: %q, up to %d and not %d", m.next, got.Failure, next, revision)
	}
	m.next = next
	return got.Events, nil
}

func (m *ourMachine) watch(queries []watchQuery, _ kv.Revision) ([]watchResult, error) {
	var results []watchResult
	for _, q := range queries {
		got, _ := m.events(q)
		results = append(results, got)
	}
	return results, nil
}

// events reads in small pages, as a watch over HTTP does.
func (m *ourMachine) events(q watchQuery) (got watchResult, next kv.Revision) {
	v := m.m.View()
	for next = q.from; next <= v.Revision(); {
		events, after, fail := v.Events(next, q.span, 7, 0, true)
		if fail != nil {
			return watchResult{Failure: fail.Code}, next
		}
		got.Events = append(got.Events, events...)
		next = after
	}
	return got, next
}

// reopen restarts the machine from a snapshot.
func (m *ourMachine) reopen() error {
	var b bytes.Buffer
	if _, err := m.m.View().WriteTo(&b); err != nil {
		return err
	}
	v, err := kv.Read(&b)
	if err != nil {
		return err
	}
	m.m = kv.New()
	return m.m.Restore(v)
}
