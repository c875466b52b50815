package rest

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeconfig"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// getQuotas answers GET /quotas: the quotas that concern the caller, and the room that the store has left.
func (s *stateReader) getQuotas(c *gin.Context) error {
	view, _, err := s.state(c)
	if err != nil {
		return err
	}
	memory, disk := view.FreeRoom(s.reader.OwnLimit())
	out := api.Quotas{Quotas: []api.QuotaUsage{},
		Room: &api.Room{Memory: paxos.Number(memory), Disk: paxos.Number(disk), Values: s.reader.Settings.Values}}
	if view.OnDisk() {
		out.Room.Values = storeconfig.ValuesOnDisk
	}
	for _, q := range view.Quotas() {
		out.Quotas = append(out.Quotas, api.QuotaUsage{Prefix: q.Prefix, Used: usageOf(q.Usage),
			Quota: api.Quota{Label: q.Label, Bytes: paxos.Number(q.Bytes), Keys: paxos.Number(q.Keys)}})
	}
	return storeio.Reply(c, http.StatusOK, out)
}

// getUsage answers GET /usage/PREFIX: what the prefix holds, and the largest names below it.
func (s *stateReader) getUsage(c *gin.Context) error {
	const defaultLimit, maxLimit = 100, 1000
	prefix, err := s.PathKey(c)
	if err != nil {
		return httpio.BadRequest(err, "for example /usage/team-b/")
	}
	limit, err := httpio.Limit(c, defaultLimit, maxLimit)
	if err != nil {
		return err
	}
	view, _, err := s.state(c)
	if err != nil {
		return err
	}
	var report kv.UsageReport
	err = httpio.TicketOf(c).Work(c.Request.Context(), func() error {
		var fail *kv.Failure
		if report, fail = view.Usage(prefix, limit); fail != nil {
			return store.FailureError(fail)
		}
		return nil
	})
	if err != nil {
		return err
	}
	out := api.UsageReport{Total: usageOf(report.Total), Names: report.Names, Largest: []api.NamedUsage{}}
	for _, part := range report.Largest {
		out.Largest = append(out.Largest,
			api.NamedUsage{Key: part.Name, KeyBase64: api.BinaryKey(part.Name), Usage: usageOf(part.Usage)})
	}
	return storeio.Reply(c, http.StatusOK, out)
}

func usageOf(u kv.Usage) api.Usage {
	return api.Usage{Keys: paxos.Number(u.Keys), Bytes: paxos.Number(u.Bytes), History: paxos.Number(u.History)}
}
