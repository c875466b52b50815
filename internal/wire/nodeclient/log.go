package nodeclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"paxos/client/api"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// Chosen returns up to limit log entries that a learner has applied, starting at slot from. If that slot is truncated,
// the error holds an *api.Problem of the kind "truncated".
func (c *Client) Chosen(ctx context.Context, address string, from paxos.Slot, limit int) (page paxos.Chosen,
	err error) {
	return page, c.Get(ctx, address, fmt.Sprintf("/chosen?from=%d&limit=%d", from, limit), &page)
}

// Voted returns a page of the values that an acceptor has accepted, starting at slot from.
func (c *Client) Voted(ctx context.Context, address string, from paxos.Slot) (page paxos.Voted, err error) {
	req := httpcall.Request{Method: http.MethodPost, Path: "/catch-up"}
	return page, c.Call(ctx, address, req, paxos.CatchUp{First: from}, &page)
}

// ReportArchive tells a learner how far a continuous backup has stored the log.
func (c *Client) ReportArchive(ctx context.Context, address string, a api.Archive) error {
	req := httpcall.Request{Method: http.MethodPut, Path: "/archive", IsWrite: true}
	return c.Call(ctx, address, req, a, &struct{}{})
}

// ReadLog is Chosen for a reader of the whole log: it asks for the largest page, in the binary form.
func (c *Client) ReadLog(ctx context.Context, address string, from paxos.Slot) (api.LogPage, error) {
	req := httpcall.Request{Method: http.MethodGet, Path: fmt.Sprintf("/chosen?from=%d&limit=10000", from),
		Header: http.Header{"Accept": {"application/x-paxos"}, "Prefer": {api.PreferLatest}}}
	body, header, err := c.do(ctx, address, req)
	if err != nil {
		return api.LogPage{}, err
	}
	page, err := decodeLogPage(header, body)
	if page.Learner = address; err != nil {
		return page, req.Unreadable(address, err)
	}
	return page, nil
}

func decodeLogPage(h http.Header, body []byte) (api.LogPage, error) {
	envelope, err := paxos.DecodeEnvelope(body)
	if err != nil {
		return api.LogPage{}, err
	}
	chosen, ok := envelope.Message.(paxos.Chosen)
	if !ok {
		return api.LogPage{}, errors.New("it is not a page of the log")
	}
	now, _ := strconv.ParseUint(h.Get(api.HeaderLogTime), 10, 64) // 0 if the header is missing
	revision, _ := strconv.ParseUint(h.Get(api.HeaderLogRevision), 10, 64)
	date, _ := http.ParseTime(h.Get("Date"))
	return api.LogPage{Chosen: chosen, Cluster: envelope.Cluster, Now: paxos.LogTime(now),
		Revision: paxos.Number(revision), IsLatest: h.Get(api.HeaderLatest) == "true", Date: date}, nil
}
