package store

import (
	"context"
	"time"

	"paxos/internal/base/budget"
	"paxos/internal/base/timing"
)

// Attempts runs one operation as the user whom its credentials prove. If the store refuses the login, nothing has
// changed, so Next logs in again, and the operation is repeated once:
//
//	call := s.NewAttempts(origin, proof)
//	for call.Next(ctx) {
//		result, call.Err = s.DoWithRetries(ctx, call.By, command)
//	}
type Attempts struct {
	Proof Credentials
	By    Caller
	Err   error // of the last attempt, or of the login

	store *Store
	// origin is the caller before it is identified. begun is set by the first Next, and repeated by the second.
	origin          Caller
	begun, repeated bool
}

// NewAttempts returns the attempts of an operation, before the first.
func (s *Store) NewAttempts(origin Caller, proof Credentials) Attempts {
	return Attempts{Proof: proof, store: s, origin: origin}
}

// Next sets By, and reports whether to attempt the operation. It also makes the request queue for the memory budget
// under its user's name.
func (c *Attempts) Next(ctx context.Context) bool {
	attempt := c.next(ctx)
	if attempt && c.By.User != "" {
		budget.TicketOf(ctx).SetUser(c.By.User)
	}
	return attempt
}

// next implements Next. The first attempt uses a cached login if there is one, and otherwise logs in. A second attempt
// follows only if the store has refused that login. Even a new one may have ended while the operation waited.
func (c *Attempts) next(ctx context.Context) bool {
	s := c.store
	if !c.begun {
		c.begun = true
		if login, known := s.Logins.Known(c.Proof); known {
			c.By = c.origin.As(login)
			return true
		}
	} else if c.repeated || c.Err == nil || !IsUnauthenticated(c.Err) {
		return false
	} else {
		c.repeated = true
		s.Logins.Forget(c.Proof)
	}
	defer budget.TimingOf(ctx).Begin().End(timing.Learner)
	c.Err = s.retry(ctx, isTemporary, func(time.Duration) error {
		login, err := s.Logins.Login(ctx, c.Proof)
		c.By = c.origin.As(login)
		return err
	})
	if c.Err != nil {
		s.auditLogin(c.origin, c.Proof, c.Err)
	}
	return c.Err == nil
}

// Login checks credentials, and returns a new token. The login has no user if the store needs none.
func (s *Store) Login(ctx context.Context, origin Caller, proof Credentials) (login Login, _ error) {
	defer budget.TimingOf(ctx).Begin().End(timing.Learner)
	err := s.retry(ctx, isTemporary, func(time.Duration) (err error) {
		login, err = s.Logins.NewToken(ctx, proof, SharedToken)
		return err
	})
	s.auditLogin(origin.As(login), proof, err)
	return login, err
}

func (s *Store) auditLogin(by Caller, proof Credentials, err error) {
	if s.Audit != nil && !by.Unaudited && (err != nil || proof.HasPassword()) {
		s.AuditRequest(by.AuditEntry("login"), err)
	}
}
