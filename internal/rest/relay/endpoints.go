package relay

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/wire"
	"paxos/internal/http1"
	"paxos/internal/httpbase"
	"paxos/internal/rest/httpio"
	"paxos/internal/store"
	"paxos/kv"
)

// GetKV passes on GET /kv.
func (r *Relay) GetKV(c *gin.Context) error {
	span, err := r.PathSpan(c)
	switch {
	case err != nil:
		return httpio.BadRequest(err, httpio.SpanHint)
	case span.End != "":
		_, err = httpio.ParseRange(c, span)
	default:
		_, err = httpio.ParseKeyQuery(c)
	}
	if err != nil {
		return err
	}
	return r.passRead(c)
}

// GetLeases passes on GET /lease.
func (r *Relay) GetLeases(c *gin.Context) error { return r.passRead(c) }

// passRead passes on a read of which only the freshness is left to check.
func (r *Relay) passRead(c *gin.Context) error {
	if _, err := r.ParseRead(c); err != nil {
		return err
	}
	return r.pass(c)
}

// GetRead passes on GET /read.
func (r *Relay) GetRead(c *gin.Context) (err error) {
	if key, given := c.GetQuery("key"); given {
		err = r.CheckReadKey(c, key)
	} else if err = httpio.Misplaced(c, httpio.KeyParameters, "key"); err == nil {
		_, err = httpio.ParseValues(c)
	}
	if err != nil {
		return err
	}
	return r.pass(c)
}

// GetLease passes on GET /lease/ID.
func (r *Relay) GetLease(c *gin.Context) error {
	if _, err := httpio.LeaseID(c); err != nil {
		return err
	}
	return r.passRead(c)
}

// GetQueue passes on GET /lock/NAME and /election/NAME.
func (r *Relay) GetQueue(kv.Queue) httpio.Handler {
	return func(c *gin.Context) error {
		if _, err := httpio.QueueName(c); err != nil {
			return err
		}
		token, err := httpio.Token(c, false)
		if err != nil {
			return err
		}
		if token != 0 {
			return r.waitForPlace(c)
		}
		return r.passRead(c)
	}
}

// GetOutcomeOfKey answers GET /outcome/KEY.
func (r *Relay) GetOutcomeOfKey(c *gin.Context) error {
	key, err := httpio.CommandKey(c)
	if err != nil {
		return err
	}
	return r.outcome(c, url.Values{"key": {key}})
}

// GetOutcomeOfName answers GET /outcome/SESSION/SEQUENCE.
func (r *Relay) GetOutcomeOfName(c *gin.Context) error {
	name, err := httpio.CommandName(c.Param("key"), c.Param("sequence"))
	if err != nil {
		return err
	}
	return r.outcome(c, url.Values{"session": {name.Session.String()},
		"sequence": {strconv.FormatUint(uint64(name.Sequence), 10)}})
}

func (r *Relay) outcome(c *gin.Context, query url.Values) error {
	if _, err := r.ParseRead(c); err != nil {
		return err
	}
	maps.Copy(query, c.Request.URL.Query())
	return r.passTo(c, "/outcome", query)
}

// pass passes on a read as it is, but for its timeout.
func (r *Relay) pass(c *gin.Context) error {
	return r.passTo(c, c.Request.URL.EscapedPath(), c.Request.URL.Query())
}

func (r *Relay) passTo(c *gin.Context, path string, query url.Values) error {
	timeout, err := r.ParseTimeout(c)
	if err != nil {
		return err
	}
	q := question{method: http.MethodGet, header: learnerHeader(c.Request), token: httpio.CallerOf(c).Token,
		timeout: timeout,
		path: func(share time.Duration) string {
			query.Set("timeout", share.String())
			return path + "?" + query.Encode()
		}}
	if strings.HasPrefix(c.FullPath(), "/kv") {
		q.method = c.Request.Method // older learners take HEAD there alone
	}
	got, err := r.ask(c.Request.Context(), q)
	if err != nil {
		return err
	}
	got.write(c)
	return nil
}

// FastGet passes on GET /kv/KEY over internal/http1.
func (r *Relay) FastGet(request *http1.Request, a *http1.Answer) bool {
	key, ok := r.FastKey(request)
	if !ok {
		return false
	}
	read, ok := r.FastRead(request)
	if !ok {
		return false
	}
	accept := request.Header(http1.Accept)
	q := question{method: http.MethodGet, timeout: r.Timeout(read.Timeout), key: key, token: read.Caller.Token,
		read: &wire.Read{Freshness: freshness(read.Consistency),
			JSON: httpio.NamesJSON(string(accept)), Seen: read.Seen}}
	q.path = func(share time.Duration) string { // made only if a request is needed
		path := string(request.Path) + "?consistency=" + string(read.Consistency)
		if read.Seen != 0 {
			path += "&session_token=" + httpbase.SessionToken(read.Seen)
		}
		return fmt.Sprintf("%s&timeout=%v", path, share)
	}
	if accept != nil {
		q.header = http.Header{"Accept": {string(accept)}}
	}
	got, err := r.ask(context.Background(), q)
	if err != nil {
		httpio.WriteProblem(httpio.FastResponse{Answer: a}, httpbase.Problem(err))
		return true
	}
	if got.status == http.StatusUnauthorized {
		got.close()
		r.ForgetFastCaller(request)
		return false // the login is not good any more, or none seemed needed: it is made anew
	}
	return got.writeFast(a)
}

func freshness(c store.Consistency) wire.Freshness {
	switch c {
	case store.Stale:
		return wire.Stale
	case store.Session:
		return wire.AfterSession
	}
	return wire.Linearizable
}
