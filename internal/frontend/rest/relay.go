package rest

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/learners"
	"paxos/internal/store/storeio"
)

// relay answers reads at a client service by asking a learner. It neither chooses that learner nor retries:
// internal/store/learners does.
type relay struct {
	*storeio.Endpoint
	learners *learners.Client
}

// getOutcomeOfKey answers GET /outcome/KEY.
func (r *relay) getOutcomeOfKey(c *gin.Context) error {
	key, err := storeio.CommandKey(c)
	if err != nil {
		return err
	}
	return r.forwardOutcome(c, url.Values{"key": {key}})
}

// getOutcomeOfName answers GET /outcome/SESSION/SEQUENCE.
func (r *relay) getOutcomeOfName(c *gin.Context) error {
	name, err := storeio.CommandName(c.Param("key"), c.Param("sequence"))
	if err != nil {
		return err
	}
	return r.forwardOutcome(c, url.Values{"session": {name.Session.String()},
		"sequence": {strconv.FormatUint(uint64(name.Sequence), 10)}})
}

func (r *relay) forwardOutcome(c *gin.Context, query url.Values) error {
	maps.Copy(query, c.Request.URL.Query())
	return r.forward(c, r.learners.Forward, url.URL{Path: "/outcome", RawQuery: query.Encode()})
}

// passOn forwards a request to the learner's route of the same name, with the caller's credential. The learner checks
// the request and the caller's rights.
func (r *relay) passOn(c *gin.Context) error {
	return r.forward(c, r.learners.Forward, *c.Request.URL)
}

// forwarder is learners.Client.Forward or AwaitPlace.
type forwarder func(context.Context, store.Read, http.Header, *url.URL) (*learners.Response, error)

// forward answers with a learner's response. If the response lacks room in the memory budget, the ticket's Fit waits
// for that room and repeats the request.
func (r *relay) forward(c *gin.Context, send forwarder, to url.URL) error {
	read, err := r.ParseRead(c)
	if err != nil {
		return err
	}
	// A learner's HTTP server would refuse a longer request without a problem in JSON, and so look broken.
	if size := len(to.EscapedPath()) + len(to.Query().Encode()); size > httpio.SmallRequestBytes {
		return httpio.BadRequest(kv.Oversize("the escaped path and query have %d bytes, at most %d are allowed",
			size, httpio.SmallRequestBytes), "")
	}
	header := http.Header{}
	for _, name := range []string{"Prefer", api.HeaderToken} {
		header[name] = c.Request.Header.Values(name)
	}
	return httpio.TicketOf(c).Fit(c.Request.Context(), func() error {
		got, err := send(c.Request.Context(), read, header, &to)
		if err != nil {
			return err
		}
		for name, values := range got.Header {
			if strings.HasPrefix(name, "Paxos-") || name == "Cache-Control" {
				c.Writer.Header()[name] = values
			}
		}
		if err := got.Err(); err != nil {
			return err
		}
		httpio.Send(c, httpio.Response{Status: got.Status, ContentType: "application/json", Body: got.Body})
		return nil
	})
}
