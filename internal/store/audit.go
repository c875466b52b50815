package store

import (
	"cmp"
	"errors"
	"net"

	"paxos/internal/base/timing"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/security/auditlog"
	"paxos/paxos"
)

// AuditEntry begins a line of the audit log about this caller.
func (c Caller) AuditEntry(verb string) auditlog.Entry {
	return auditlog.Entry{Caller: c.User, Operator: c.Operator, Address: c.Address, Verb: verb, Trace: c.Trace}
}

// commandEntry begins the line of the audit log about a command.
func commandEntry(by Caller, body []byte) auditlog.Entry {
	d := kv.Describe(body)
	e := by.AuditEntry(d.Verb)
	e.Subject = d.Subject
	for _, use := range d.Keys {
		key := auditlog.KeyOf(use.Span)
		key.Verb = use.Verb
		e.Keys = append(e.Keys, key)
	}
	return e
}

// ReportSlow passes a slow request to the slow log. Without keys, the line has those of the request's last command or
// query.
func (n *Shared) ReportSlow(by Caller, s timing.Summary, frontEnd, verb string, keys ...auditlog.Key) {
	host, _, _ := net.SplitHostPort(by.Address)
	n.Slow.Record(cmp.Or(by.User, host), s, func() (string, auditlog.Entry) {
		e := by.AuditEntry(verb)
		if q, is := s.Query.(interface{ Command() []byte }); is {
			s.Command = q.Command()
		}
		if e.Keys = keys; keys == nil && s.Command != nil {
			e = commandEntry(by, s.Command)
			e.Verb = cmp.Or(verb, e.Verb)
		}
		return frontEnd, e
	})
}

// auditReceiver records the outcome of a command, even if its caller has stopped waiting.
type auditReceiver struct {
	Receiver
	log   *auditlog.Log
	entry auditlog.Entry
}

func (r *auditReceiver) Settle(settled *paxos.Settled, err error) {
	e := r.entry
	switch refusal := serve.OutcomeError(settled, ""); {
	case err != nil:
		e.Verdict = auditlog.Unknown
	case settled.Fate == paxos.FatePending, settled.Fate == paxos.FateUnknown:
		e.Verdict, e.Outcome = auditlog.Unknown, serve.Command{CommandName: settled.Name}.OutcomePath()
	case refusal != nil:
		setFailure(&e, refusal.Code)
	default:
		setResult(&e, settled.Outcome.Result)
	}
	r.log.Record(e)
	r.Receiver.Settle(settled, err)
}

func setResult(e *auditlog.Entry, encoded []byte) {
	e.Verdict = auditlog.OK
	result, err := kv.DecodeResult(encoded)
	if err != nil {
		return // a burn returns an outcome, not a result
	}
	e.Revision = paxos.Number(result.Revision)
	switch {
	case result.Failure != nil:
		setFailure(e, serve.Code(result.Failure.Code))
	case result.Lease != nil:
		e.Subject = result.Lease.ID.String()
	case !result.Succeeded:
		e.Reason = string(ConditionFailed) // the else branch was applied
	}
}

func setFailure(e *auditlog.Entry, code serve.Code) {
	switch code {
	case kv.FailUnauthenticated, TooManyLogins:
		e.Verdict = auditlog.Unauthenticated
	case kv.FailDenied:
		e.Verdict = auditlog.Denied
	default:
		e.Verdict, e.Reason = auditlog.Failed, string(code)
	}
}

// AuditRequest records a request that a front end has served, with the verdict that err implies.
func (s *Store) AuditRequest(e auditlog.Entry, err error) {
	switch refusal, isRefusal := errors.AsType[*serve.Error](err); {
	case err == nil:
		e.Verdict = auditlog.OK
	case !isRefusal:
		e.Verdict = auditlog.Failed
	case refusal.Code != serve.Unknown:
		setFailure(&e, refusal.Code)
	default:
		if e.Verdict = auditlog.Unknown; refusal.Command != nil {
			e.Outcome = refusal.Command.OutcomePath()
		}
	}
	s.Audit.Record(e)
}

// AuditRefusal records a command that was not submitted because its caller lacks a login or a right.
func (s *Store) AuditRefusal(by Caller, body []byte, err error) {
	if refusal, ok := errors.AsType[*serve.Error](err); ok && s.Audit != nil {
		e := commandEntry(by, body)
		setFailure(&e, refusal.Code)
		s.Audit.Record(e)
	}
}
