package httpio

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"paxos/internal/node/serve"
	"paxos/paxos"
)

// ProblemDetails is the answer to a request that failed (RFC 9457). client.Problem decodes it, and documents it.
type ProblemDetails struct {
	Type      string           `json:"type"`
	Title     string           `json:"title"`
	Status    int              `json:"status"`
	Detail    string           `json:"detail"`
	Hint      string           `json:"hint,omitempty"`
	Leader    paxos.NodeID     `json:"leader,omitempty"`
	Address   string           `json:"address,omitempty"`
	Answering *int             `json:"acceptors_answering,omitempty"`
	Needed    *int             `json:"acceptors_needed,omitempty"`
	Session   *paxos.SessionID `json:"session,omitempty"`
	Sequence  *paxos.Sequence  `json:"sequence,omitempty"`
	Key       string           `json:"key,omitempty"`
	Outcome   string           `json:"outcome,omitempty"`
	Current   json.RawMessage  `json:"current,omitempty"`
}

// Error implements error.
func (p *ProblemDetails) Error() string {
	if p.Hint != "" {
		return p.Detail + " (" + p.Hint + ")"
	}
	return p.Detail
}

// Kind returns Type without its prefix.
func (p *ProblemDetails) Kind() string { return strings.TrimPrefix(p.Type, "urn:paxos:") }

// NewProblem returns the error for a failure that concerns HTTP itself, or needs its own status. For any other failure,
// return a serve.Error, which Problem converts.
func NewProblem(kind string, status int, detail, hint string) *ProblemDetails {
	return &ProblemDetails{Type: "urn:paxos:" + kind, Title: http.StatusText(status), Status: status, Detail: detail,
		Hint: hint}
}

// statuses maps error codes to HTTP statuses. Any other code gets 422.
var statuses = map[serve.Code]int{
	serve.BadRequest:         http.StatusBadRequest,
	serve.Burnt:              http.StatusConflict,
	serve.Confirmed:          http.StatusConflict,
	serve.Late:               http.StatusConflict,
	serve.SessionExpired:     http.StatusConflict,
	serve.WrongCluster:       http.StatusConflict,
	serve.WrongConfiguration: http.StatusConflict,
	serve.TooLarge:           http.StatusRequestEntityTooLarge,
	serve.WrongNode:          http.StatusMisdirectedRequest,
	serve.Internal:           http.StatusInternalServerError,
	serve.Behind:             http.StatusServiceUnavailable,
	serve.NoLearner:          http.StatusServiceUnavailable,
	serve.NoQuorum:           http.StatusServiceUnavailable,
	serve.NotApplied:         http.StatusServiceUnavailable,
	serve.NotInitialised:     http.StatusServiceUnavailable,
	serve.Overloaded:         http.StatusServiceUnavailable,
	serve.Stopping:           http.StatusServiceUnavailable,
	serve.Stuck:              http.StatusServiceUnavailable,
	serve.NoAnswer:           http.StatusGatewayTimeout,
	serve.NotAppliedYet:      http.StatusGatewayTimeout,
	serve.Unknown:            http.StatusGatewayTimeout,
	serve.DiskFull:           http.StatusInsufficientStorage,
}

// Problem converts an error to its form over HTTP. An error that is neither a ProblemDetails nor a serve.Error is
// internal. serve.Behind keeps its own status, but has the type of serve.NotAppliedYet: both mean that a learner lacks
// slots.
func Problem(err error) *ProblemDetails {
	var p *ProblemDetails
	var e *serve.Error
	switch {
	case errors.As(err, &p):
		return p
	case !errors.As(serve.FromBudget(err), &e):
		return NewProblem("internal", http.StatusInternalServerError, err.Error(), "")
	}
	code, status := e.Code, cmp.Or(e.Status, statuses[e.Code])
	if code == serve.Behind {
		code = serve.NotAppliedYet
	}
	if status == 0 {
		status = http.StatusUnprocessableEntity
	}
	p = NewProblem(string(code), status, e.Detail, e.Hint)
	p.Answering, p.Needed = e.Answering, e.Needed
	if c := e.Command; c != nil {
		p.Session, p.Sequence, p.Key, p.Outcome = &c.Session, &c.Sequence, c.Key, c.OutcomePath()
	}
	return p
}

// EncodeJSON returns compact JSON and a line feed. It escapes nothing for HTML, so values come back as they were sent.
func EncodeJSON(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return b.Bytes(), err
}
