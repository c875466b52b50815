package client

import (
	"errors"
	"slices"
	"strings"

	"paxos/internal/base/silence"
	"paxos/internal/wire/httpcall"
)

// isTransient reports whether a renewal, a watch or the wait for a lock goes on after err. They outlast a refused
// certificate, because its files may be renewed at any moment, unless the Client has never been accepted.
func (c *Client) isTransient(err error) bool {
	return (errors.Is(err, ErrUnavailable) || httpcall.IsCertificateRefused(err)) && !c.tlsMismatch(err)
}

// noAnswerErrors is the error of a call that some addresses did not answer.
type noAnswerErrors []*Silence

// classify returns the error of a call that could use this many addresses. It is ErrDenied only if all of them have
// refused the client's certificate.
func (s noAnswerErrors) classify(addresses int) error {
	if len(s) < addresses || slices.ContainsFunc(s, func(one *Silence) bool { return !silence.CertRejected(one) }) {
		return httpcall.NewError(ErrUnavailable, s)
	}
	return httpcall.NewError(ErrDenied, s)
}

// silencesIn returns the addresses that err names as not answering.
func silencesIn(err error) noAnswerErrors {
	if all, ok := errors.AsType[noAnswerErrors](err); ok {
		return all
	} else if one, ok := errors.AsType[*Silence](err); ok {
		return noAnswerErrors{one}
	}
	return nil
}

func (s noAnswerErrors) Error() string {
	texts := make([]string, len(s))
	for i, err := range s {
		texts[i] = err.Error()
	}
	return strings.Join(texts, "; ")
}

func (s noAnswerErrors) Unwrap() []error {
	list := make([]error, len(s))
	for i, err := range s {
		list[i] = err
	}
	return list
}
