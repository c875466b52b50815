package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxos/client/api"
	"paxos/paxos"
)

// ReadLog is [Client.Chosen] for a reader of the whole log: it asks for the largest page, in the binary form.
func (c *Client) ReadLog(ctx context.Context, address string, from paxos.Slot) (LogPage, error) {
	n, err := c.node(address)
	if err != nil {
		return LogPage{}, err
	}
	req := &request{method: http.MethodGet, path: "/chosen", idempotent: true,
		query:  url.Values{"from": {number(uint64(from))}, "limit": {"10000"}},
		header: http.Header{"Accept": {"application/x-paxos"}, "Prefer": {api.PreferLatest}}}
	begun := time.Now()
	response, err := n.send(ctx, n.addresses[0], req, 0)
	if err != nil {
		return LogPage{}, noAnswerError(n.addresses[0], time.Since(begun), err)
	}
	defer func() { _ = response.Body.Close() }()
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswerBytes))
	if err == nil && response.StatusCode != http.StatusOK {
		_, err := req.refusalError(problemOf(response, body))
		return LogPage{}, err
	}
	var page LogPage
	if err == nil {
		page, err = decodeLogPage(response.Header, body)
		page.Learner = address
	}
	if err != nil {
		_, err = req.unreadableAnswerError(n.addresses[0], err)
	}
	return page, err
}

func decodeLogPage(h http.Header, body []byte) (LogPage, error) {
	envelope, err := paxos.DecodeEnvelope(body)
	if err != nil {
		return LogPage{}, err
	}
	chosen, ok := envelope.Message.(paxos.Chosen)
	if !ok {
		return LogPage{}, errors.New("it is not a page of the log")
	}
	now, _ := strconv.ParseUint(h.Get(api.HeaderLogTime), 10, 64) // 0 if the header is missing
	revision, _ := strconv.ParseUint(h.Get(api.HeaderLogRevision), 10, 64)
	date, _ := http.ParseTime(h.Get("Date"))
	return LogPage{Chosen: chosen, Cluster: envelope.Cluster, Now: paxos.LogTime(now), Revision: paxos.Number(revision),
		IsLatest: h.Get(api.HeaderLatest) == "true", Date: date}, nil
}

// ReportArchive tells the learner at address how far a continuous backup has stored the log.
func (c *Client) ReportArchive(ctx context.Context, address string, a api.Archive) error {
	req := request{method: http.MethodPut, path: "/archive", write: true, idempotent: true}
	return c.callNode(ctx, address, req, a, &struct{}{})
}
