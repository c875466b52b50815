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
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/learners"
	"paxos/internal/store/storeio"
)

// relay answers reads at a client service.
type relay struct {
	*keyReader
	Learners *learners.Client
}

// GetChanges forwards GET /changes.
func (r *relay) GetChanges(c *gin.Context) error {
	if _, _, err := r.ParseChanges(c); err != nil {
		return err
	}
	return r.forwardRead(c)
}

// GetRevision forwards GET /revision.
func (r *relay) GetRevision(c *gin.Context) error {
	if _, err := httpio.Number(c, "back", 0); err != nil {
		return err
	}
	return r.forwardRead(c)
}

// GetUsage forwards GET /usage.
func (r *relay) GetUsage(c *gin.Context) error {
	if _, _, err := r.ParseUsage(c); err != nil {
		return err
	}
	return r.forwardRead(c)
}

// GetQuotas forwards GET /quotas.
func (r *relay) GetQuotas(c *gin.Context) error { return r.forwardRead(c) }

// GetOutcomeOfKey answers GET /outcome/KEY.
func (r *relay) GetOutcomeOfKey(c *gin.Context) error {
	key, err := storeio.CommandKey(c)
	if err != nil {
		return err
	}
	return r.forwardOutcome(c, url.Values{"key": {key}})
}

// GetOutcomeOfName answers GET /outcome/SESSION/SEQUENCE.
func (r *relay) GetOutcomeOfName(c *gin.Context) error {
	name, err := storeio.CommandName(c.Param("key"), c.Param("sequence"))
	if err != nil {
		return err
	}
	return r.forwardOutcome(c, url.Values{"session": {name.Session.String()},
		"sequence": {strconv.FormatUint(uint64(name.Sequence), 10)}})
}

func (r *relay) forwardOutcome(c *gin.Context, query url.Values) error {
	maps.Copy(query, c.Request.URL.Query())
	return r.forward(c, r.Learners.Forward, url.URL{Path: "/outcome", RawQuery: query.Encode()})
}

// GetAuth forwards GET /auth.
func (r *relay) GetAuth(c *gin.Context) error { return r.forwardRead(c) }

// GetUsers forwards GET /auth/users.
func (r *relay) GetUsers(c *gin.Context) error { return r.forwardRead(c) }

// GetRoles forwards GET /auth/roles.
func (r *relay) GetRoles(c *gin.Context) error { return r.forwardRead(c) }

// GetUser forwards GET /auth/users/NAME.
func (r *relay) GetUser(c *gin.Context) error { return r.forwardNamed(c) }

// GetRole forwards GET /auth/roles/NAME.
func (r *relay) GetRole(c *gin.Context) error { return r.forwardNamed(c) }

func (r *relay) forwardNamed(c *gin.Context) error {
	if _, err := storeio.UserName(c, "name"); err != nil {
		return err
	}
	return r.forwardRead(c)
}

// forwardRead forwards a request to the learner's route of the same name.
func (r *relay) forwardRead(c *gin.Context) error {
	return r.forward(c, r.Learners.Forward, *c.Request.URL)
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
