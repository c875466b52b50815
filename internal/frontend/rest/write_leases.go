package rest

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// ttlJSON is a time to live, given either as a duration or in milliseconds.
type ttlJSON struct {
	TTL    duration      `json:"ttl"`
	Millis *paxos.Number `json:"ttl_ms"`
}

// duration is a text such as "30s", or a number of seconds.
type duration struct{ text string }

func (d *duration) UnmarshalJSON(b []byte) error {
	if err := json.Unmarshal(b, &d.text); err == nil {
		return nil
	}
	if _, err := strconv.ParseUint(string(b), 10, 32); err != nil {
		return fmt.Errorf(`field "ttl": %.40s is not a duration`, b)
	}
	d.text = string(b)
	return nil
}

// read returns the time to live in ms, or 0 if neither field is set.
func (t ttlJSON) read() (paxos.LogTime, error) {
	switch {
	case t.TTL.text != "" && t.Millis != nil:
		return 0, errors.New("ttl and ttl_ms exclude each other")
	case t.TTL.text != "":
		return parseTTL(t.TTL.text)
	case t.Millis != nil:
		return checkTTL(paxos.LogTime(*t.Millis))
	}
	return 0, nil
}

// parseTTL parses a duration, or a number of seconds.
func parseTTL(text string) (paxos.LogTime, error) {
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		return checkTTL(paxos.LogTime(seconds * 1000))
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < 0 {
		return 0, fmt.Errorf("ttl: %.40q is not a duration", text)
	}
	return checkTTL(paxos.LogTime(d.Milliseconds()))
}

func checkTTL(ms paxos.LogTime) (paxos.LogTime, error) {
	if ms < kv.MinTTL || ms > kv.MaxTTL {
		return 0, fmt.Errorf("ttl: a time to live is from %d to %d ms (1s to 365 days), not %d", kv.MinTTL,
			kv.MaxTTL, ms)
	}
	return ms, nil
}

// postLease answers POST /lease: it grants a lease.
func (s *storeWriter) postLease(c *gin.Context) error {
	const hint = `for example {"ttl":"30s"}`
	var request struct {
		ttlJSON
		Lease kv.LeaseID `json:"lease"`
	}
	if err := httpio.ReadJSON(c, httpio.SmallRequestBytes, &request, hint); err != nil {
		return err
	}
	ttl, err := request.read()
	if err == nil && ttl == 0 {
		err = errors.New(`field "ttl" is missing`)
	}
	if err != nil {
		return httpio.BadRequest(err, hint)
	}
	return s.submitLease(c, kv.Grant{ID: request.Lease, TTL: ttl}, hint)
}

// postKeepAlive answers POST /lease/ID/keepalive.
func (s *storeWriter) postKeepAlive(c *gin.Context) error {
	id, err := storeio.LeaseID(c)
	if err != nil {
		return err
	}
	return s.submitLease(c, kv.KeepAlive{ID: id}, "")
}

// deleteLease answers DELETE /lease/ID.
func (s *storeWriter) deleteLease(c *gin.Context) error {
	id, err := storeio.LeaseID(c)
	if err != nil {
		return err
	}
	return s.submitLease(c, kv.Revoke{ID: id}, "")
}

func (s *storeWriter) submitLease(c *gin.Context, command any, hint string) error {
	call, err := s.parseUnconditional(c, hint)
	if err != nil {
		return err
	}
	result, err := s.store.Lease(c.Request.Context(), call, command)
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, api.Leased{Lease: storeio.LeaseJSON(result.Lease),
		Revision: paxos.Number(result.Revision),
		Command:  s.commandInfo(result.Command)})
}

// postQueue answers POST /lock/NAME and /election/NAME. A lock or election is a queue, in which each contender has a
// place with a token. The request joins the queue and waits until its place is the first. At the timeout it leaves the
// queue, unless the request has ?queue.
func (s *storeWriter) postQueue(q kv.Queue) httpio.Handler {
	return func(c *gin.Context) error {
		name, err := storeio.QueueName(c)
		if err != nil {
			return err
		}
		const hint = `for example {"ttl":"10s","value":"who"}; all fields are optional`
		request, err := s.readAcquire(c, q, name)
		if err != nil {
			return httpio.BadRequest(err, hint)
		}
		call, err := s.parseUnconditional(c, hint)
		if err != nil {
			return err
		}
		result, err := s.store.Acquire(c.Request.Context(), call, request)
		switch {
		case c.Request.Context().Err() != nil && errors.Is(err, c.Request.Context().Err()):
			s.Log.Debugf("the caller stopped waiting for %q: %v", name, err)
			return nil
		case err != nil:
			return err
		case result.Held:
			return s.replyPlaced(c, http.StatusOK, result)
		}
		return s.replyPlaced(c, http.StatusAccepted, result)
	}
}

func (s *storeWriter) replyPlaced(c *gin.Context, status int, result store.PlaceResult) error {
	return storeio.Reply(c, status, api.Placed{Place: storeio.PlaceJSON(result.Place),
		Revision: paxos.Number(result.Revision), Command: s.commandInfo(result.Command)})
}

// readAcquire parses the body and the options of a request to join the queue of the named lock or election.
func (s *storeWriter) readAcquire(c *gin.Context, q kv.Queue, name string) (request store.Acquire, err error) {
	b, err := httpio.ReadBody(c, s.JSONBytes())
	if err != nil {
		return request, err
	}
	var fields struct {
		ttlJSON
		Lease kv.LeaseID `json:"lease"`
		Value string     `json:"value"`
	}
	if len(b) > 0 {
		if err := paxos.StrictJSON(b, &fields); err != nil {
			return request, err
		}
	}
	request.Acquire = kv.Acquire{Queue: q, Name: name, Lease: fields.Lease, Value: fields.Value}
	if request.TTL, err = fields.read(); err != nil {
		return request, err
	}
	request.NoWait = httpio.Prefers(c, "respond-async")
	request.Stay, err = httpio.Flag(c, "queue")
	return request, err
}

// parsePlace parses the name and the token of a place in a queue, and the options common to all writes.
func (s *storeWriter) parsePlace(c *gin.Context) (name string, token kv.Revision, call store.Call, err error) {
	if name, err = storeio.QueueName(c); err != nil {
		return name, 0, call, err
	}
	if token, err = storeio.Token(c, true); err != nil {
		return name, 0, call, err
	}
	call, err = s.parseUnconditional(c, "")
	return name, token, call, err
}

// deleteQueue answers DELETE /lock/NAME and /election/NAME: it takes a place out of the queue.
func (s *storeWriter) deleteQueue(q kv.Queue) httpio.Handler {
	return func(c *gin.Context) error {
		name, token, call, err := s.parsePlace(c)
		if err != nil {
			return err
		}
		result, err := s.store.Release(c.Request.Context(), call, kv.Release{Queue: q, Name: name, Token: token})
		if err != nil {
			return err
		}
		return s.replyPlaced(c, http.StatusOK, result)
	}
}

// putElection answers PUT /election/NAME: it changes the value of the leader.
func (s *storeWriter) putElection(c *gin.Context) error {
	name, token, call, err := s.parsePlace(c)
	if err != nil {
		return err
	}
	value, err := s.readValue(c)
	if err == nil && !utf8.Valid(value) {
		err = httpio.BadRequest(errors.New("the value is not UTF-8"), "a proclaimed value must be text")
	}
	if err != nil {
		return err
	}
	result, err := s.store.Proclaim(c.Request.Context(), call,
		kv.Proclaim{Queue: kv.Elections, Name: name, Token: token, Value: string(value)})
	if err != nil {
		return err
	}
	return s.replyPlaced(c, http.StatusOK, result)
}
