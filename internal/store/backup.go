package store

import (
	"context"
	"errors"
	"time"

	"paxos/internal/node/serve"
	"paxos/paxos"
)

// exportQuorumWait is how long an export waits for a quorum.
const exportQuorumWait = 2 * time.Second

// ErrNoState refuses an export that could be mistaken for the backup of an empty store.
var ErrNoState = errors.New("there is no quorum, and no learner that answers has any keys or users; start more " +
	"acceptors, or run paxosctl recover, which also reads their logs")

// FindExport returns the learner from which OpenState should stream a backup of the whole state. Only root may call it.
// The source is linearizable if there is a quorum. Otherwise it is the most advanced learner.
func (s *Store) FindExport(ctx context.Context, by Caller) (_ Source, err error) {
	var a Answer
	if s.Audit != nil {
		defer func() {
			entry := by.AuditEntry("snapshot")
			entry.Revision = paxos.Number(a.Revision)
			s.AuditRequest(entry, err)
		}()
	}
	q := &Query{Kind: QueryRoles} // only root may list them
	err = s.retryFor(ctx, exportQuorumWait, isTemporaryOrBusy, func(left time.Duration) (err error) {
		a, err = s.Query(ctx, Read{Caller: by, Timeout: left}, q)
		return err
	})
	// Without a quorum, take the best state that is left, unless no key and no user has ever been changed in it.
	if e, ok := errors.AsType[*serve.Error](err); ok && isTemporary(e) {
		if a, err = s.askMostAdvanced(ctx, by, q); err == nil && a.Revision == 1 && a.UsersRevision == 0 {
			err = ErrNoState
		}
	}
	return a.Source, err
}

// askMostAdvanced returns the answer of the learner that has applied the most slots. It asks for a state beyond the
// last answer's, again and again, until no learner has one.
func (s *Store) askMostAdvanced(ctx context.Context, by Caller, q *Query) (a Answer, err error) {
	read := Read{Caller: by, Freshness: Freshness{Consistency: Session}}
	err = s.retryFor(ctx, RetryLimit, isTemporaryOrBusy, func(time.Duration) (err error) {
		a, err = s.Query(ctx, read, q)
		return err
	})
	for end := time.Now().Add(catchUpWait); err == nil && time.Now().Before(end); {
		read.Seen, read.Timeout = a.Applied, catchUpWait
		further, err := s.Query(ctx, read, q)
		if e, ok := errors.AsType[*serve.Error](err); ok && isTemporary(e) {
			break // no learner has the next slot
		} else if err != nil {
			return a, err
		}
		a = further
	}
	return a, err
}
