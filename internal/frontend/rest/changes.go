package rest

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// getChanges answers GET /changes/KEY: the newest changes of a key or a range, and who made them.
func (s *stateReader) getChanges(c *gin.Context) error {
	const defaultLimit, maxLimit = 100, 1000
	span, err := s.PathSpan(c)
	if err != nil {
		return httpio.BadRequest(err, "for example /changes/config/port, or /changes/config/?prefix")
	}
	limit, err := httpio.Limit(c, defaultLimit, maxLimit)
	if err != nil {
		return err
	}
	view, _, err := s.state(c)
	if err != nil {
		return err
	}
	out := api.KeyChanges{Changes: []api.KeyChange{}, Compacted: paxos.Number(view.Compacted())}
	// The scan may cover the whole history, so it waits for its turn at a processor.
	err = httpio.TicketOf(c).Work(c.Request.Context(), func() error {
		var groups []kv.ChangeGroup
		var fail *kv.Failure
		if groups, out.More, fail = view.LastChanges(span, limit); fail != nil {
			return store.FailureError(fail)
		}
		for _, g := range groups {
			out.Changes = append(out.Changes, kvjson.KeyChangeOf(g))
		}
		return nil
	})
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, out)
}

// getRevision answers GET /revision: the revision that lies a number of revisions before the current one.
func (s *stateReader) getRevision(c *gin.Context) error {
	back, err := httpio.Number(c, "back", 0)
	if err != nil {
		return err
	}
	view, fresh, err := s.state(c)
	if err != nil {
		return err
	}
	past := paxos.Number(view.RevisionBefore(back))
	return storeio.Reply(c, http.StatusOK, api.PastRevision{Past: past, Freshness: fresh})
}
