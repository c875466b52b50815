package storeio

import (
	"net/http"

	"paxos/internal/security/auditlog"
	"paxos/paxos"
)

// AuditRequest writes a request to the audit log, with the verdict that its HTTP status implies. revision is the
// store's revision in the answer, or 0 if the answer has none.
func (e *Endpoint) AuditRequest(entry auditlog.Entry, status int, revision uint64) {
	switch {
	case status < http.StatusBadRequest:
		entry.Verdict = auditlog.OK
	case status == http.StatusUnauthorized, status == http.StatusTooManyRequests:
		entry.Verdict = auditlog.Unauthenticated
	case status == http.StatusForbidden:
		entry.Verdict = auditlog.Denied
	case status == http.StatusGatewayTimeout:
		entry.Verdict = auditlog.Unknown
	default:
		entry.Verdict = auditlog.Failed
	}
	entry.Status, entry.Revision = status, paxos.Number(revision)
	e.Node.Audit.Record(entry)
}
