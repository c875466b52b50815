package storeio

import (
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/paxos"
)

// ParseRead reads how fresh a read must be, and how long it may take.
func (e *Endpoint) ParseRead(c *gin.Context) (r store.Read, err error) {
	r.Caller = CallerOf(c)
	if r.Timeout, err = e.ParseTimeout(c); err != nil {
		return r, err
	}
	r.Consistency = store.Consistency(c.DefaultQuery("consistency", string(store.Linearizable)))
	switch r.Consistency {
	case store.Linearizable, store.Bounded, store.Session, store.Stale:
	default:
		return r, httpio.BadRequest(
			fmt.Errorf("parameter consistency: %q is not linearizable, bounded, session or stale",
				r.Consistency),
			"the default is linearizable")
	}
	age, hasAge := c.GetQuery("max_age")
	switch {
	case hasAge != (r.Consistency == store.Bounded):
		return r, httpio.BadRequest(errors.New("consistency=bounded and max_age=… must be used together"),
			"for example ?consistency=bounded&max_age=500ms")
	case hasAge:
		d, err := time.ParseDuration(age)
		if err != nil || d < time.Millisecond || d > store.LongestMaxAge {
			return r, httpio.BadRequest(fmt.Errorf("parameter max_age: %q is not a duration from 1ms to 24h", age),
				"for example 500ms or 2s")
		}
		r.MaxAge = d
	}
	token, err := sessionToken(c)
	if err != nil {
		return r, httpio.BadRequest(err, "send the token exactly as it was returned")
	}
	// A client library may send its token along with every read.
	if r.Consistency == store.Session {
		r.Seen = token
	}
	return r, nil
}

// sessionToken returns the slot of the request's session token, or 0 if there is none.
func sessionToken(c *gin.Context) (paxos.Slot, error) {
	text, given := c.GetQuery("session_token")
	header := c.Request.Header.Values(api.HeaderToken)
	switch {
	case len(header) > 1 || len(header) == 1 && given && header[0] != text:
		return 0, errors.New("there is more than one session token")
	case len(header) == 1:
		text = header[0]
	case !given:
		return 0, nil
	}
	return parseToken(text)
}

func parseToken(text string) (paxos.Slot, error) {
	n, err := strconv.ParseUint(text, 16, 64)
	if err != nil || SessionToken(paxos.Slot(n)) != text {
		return 0, fmt.Errorf("%.40q is not a session token", text)
	}
	return paxos.Slot(n), nil
}

// WriteSource describes the state of an answer in its header. It returns the same description for a body in JSON.
func WriteSource(header http.Header, s store.Source) api.Freshness {
	f := api.Freshness{
		Consistency:  string(s.Consistency),
		Learner:      s.Learner,
		Revision:     paxos.Number(s.Revision),
		Applied:      s.Applied,
		SessionToken: SessionToken(s.Applied - 1),
		NotCaughtUp:  s.Age < 0,
	}
	if f.NotCaughtUp {
		header.Set(api.HeaderNotCaughtUp, "true")
	} else {
		f.Age = new(s.Age)
		header.Set(api.HeaderAge, numberText(uint64(s.Age)))
	}
	httpio.SetHeaders(header,
		api.HeaderRevision, numberText(uint64(f.Revision)),
		api.HeaderApplied, numberText(uint64(f.Applied)),
		api.HeaderConsistency, f.Consistency,
		api.HeaderLearner, string(f.Learner),
		api.HeaderToken, f.SessionToken,
		"Cache-Control", "no-cache") // a cached answer would be stale
	return f
}
