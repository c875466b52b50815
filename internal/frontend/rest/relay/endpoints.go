package relay

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/client/wire"
	"paxos/internal/http/http1"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/flat"
	"paxos/internal/store/learners"
	"paxos/internal/store/storehttp"
	"paxos/internal/store/storeio"
	"paxos/kv"
)

// Relay passes reads on to learners.
type Relay struct {
	*storeio.Endpoint
	Learners *learners.Client
	Feed     *flat.Store // for watches
}

// GetKV passes on GET /kv.
func (r *Relay) GetKV(c *gin.Context) error {
	span, err := r.PathSpan(c)
	if err != nil {
		return httpio.BadRequest(err, storeio.SpanHint)
	}
	if span.End == "" {
		return r.getKey(c, span.Key)
	}
	if _, err := storeio.ParseRange(c, span); err != nil {
		return err
	}
	return r.passRead(c)
}

// getKey passes on a read of one key. It uses the same stream as FastGet, if that can carry the read.
func (r *Relay) getKey(c *gin.Context, key string) error {
	ask, err := storeio.ParseKeyQuery(c)
	if err != nil {
		return err
	}
	read, err := r.ParseRead(c)
	if err != nil {
		return err
	}
	q := question(c, c.Request.URL.EscapedPath(), c.Request.URL.Query(), read.Timeout)
	conditional := q.Header["If-Match"] != nil || q.Header["If-None-Match"] != nil
	if q.Method == http.MethodGet && ask.Revision == 0 && !conditional && read.Consistency != store.Bounded {
		q.Key, q.Read = key, streamedRead(read, httpio.WantsJSON(c))
	}
	return r.ask(c, q)
}

func streamedRead(read store.Read, asJSON bool) *wire.Read {
	return &wire.Read{Freshness: learners.Freshness(read.Consistency), JSON: asJSON, Seen: read.Seen}
}

// GetChanges passes on GET /changes.
func (r *Relay) GetChanges(c *gin.Context) error {
	if _, _, err := r.ParseChanges(c); err != nil {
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
func (r *Relay) GetRead(c *gin.Context) error {
	if key, given := c.GetQuery("key"); given {
		if err := r.CheckReadKey(c, key); err != nil {
			return err
		}
		return r.pass(c)
	}
	if err := httpio.Misplaced(c, storeio.KeyParameters, "key"); err != nil {
		return err
	}
	ask, err := storeio.ParseValues(c)
	if err != nil {
		return err
	}
	read, err := r.ParseRead(c)
	if err != nil {
		return err
	} else if !storeio.MayFallBack(c, ask) {
		return r.pass(c)
	}
	return reply(c, func() (got *learners.Answer, err error) {
		storeio.FallBack(read.Timeout, func(attempt storeio.Attempt, timeout time.Duration) serve.Code {
			if got != nil {
				got.Close()
			}
			q := question(c, c.Request.URL.EscapedPath(), c.Request.URL.Query(), timeout)
			q.Header.Set(storeio.HeaderAttempt, string(attempt))
			if attempt == storeio.WithQuorum {
				q.AfterNoQuorum = storeio.QuorumPatience
			}
			if got, err = r.Learners.Ask(c.Request.Context(), q); err != nil {
				return serve.CodeOf(err)
			}
			return got.Code()
		})
		return got, err
	})
}

// GetLease passes on GET /lease/ID.
func (r *Relay) GetLease(c *gin.Context) error {
	if _, err := storeio.LeaseID(c); err != nil {
		return err
	}
	return r.passRead(c)
}

// GetQueue passes on GET /lock/NAME and /election/NAME.
func (r *Relay) GetQueue(kv.Queue) httpio.Handler {
	return func(c *gin.Context) error {
		if _, err := storeio.QueueName(c); err != nil {
			return err
		}
		token, err := storeio.Token(c, false)
		if err != nil {
			return err
		}
		if token != 0 {
			return r.waitForPlace(c)
		}
		return r.passRead(c)
	}
}

func (r *Relay) waitForPlace(c *gin.Context) error {
	read, err := r.ParseRead(c)
	if err != nil {
		return err
	}
	got, err := r.Learners.AwaitPlace(c.Request.Context(), read, learnerHeader(c.Request), c.Request.URL)
	if err == nil {
		write(got, c)
	}
	return err
}

// GetWatch answers GET /watch from this node's feed.
func (r *Relay) GetWatch(c *gin.Context) error {
	return r.ServeWatch(c, r.Feed, r.Learners.Watches, r.Learners.NewPager())
}

// GetOutcomeOfKey answers GET /outcome/KEY.
func (r *Relay) GetOutcomeOfKey(c *gin.Context) error {
	key, err := storeio.CommandKey(c)
	if err != nil {
		return err
	}
	return r.outcome(c, url.Values{"key": {key}})
}

// GetOutcomeOfName answers GET /outcome/SESSION/SEQUENCE.
func (r *Relay) GetOutcomeOfName(c *gin.Context) error {
	name, err := storeio.CommandName(c.Param("key"), c.Param("sequence"))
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
	return r.ask(c, question(c, path, query, timeout))
}

// question returns the request that a learner gets in place of the user's.
func question(c *gin.Context, path string, query url.Values, timeout time.Duration) learners.Question {
	return learners.Question{Method: c.Request.Method, Header: learnerHeader(c.Request),
		Token: storeio.CallerOf(c).Token, Timeout: timeout, Path: learners.WithTimeout(path, query)}
}

func (r *Relay) ask(c *gin.Context, q learners.Question) error {
	return reply(c, func() (*learners.Answer, error) { return r.Learners.Ask(c.Request.Context(), q) })
}

// reply passes on the answer that ask returns. It asks again if it had to wait for memory.
func reply(c *gin.Context, ask func() (*learners.Answer, error)) error {
	t := httpio.TicketOf(c)
	return t.Fit(c.Request.Context(), func() error {
		got, err := ask()
		if err != nil {
			return err
		}
		if err := t.Cover(int64(len(got.Body))); err != nil { // it came over a stream
			got.Close()
			return err
		}
		write(got, c)
		return nil
	})
}

// FastGet passes on GET /kv/KEY over internal/http/http1.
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
	q := learners.Question{Method: http.MethodGet, Timeout: r.Timeout(read.Timeout), Key: key,
		Token: read.Caller.Token, Read: streamedRead(read, httpio.NamesJSON(string(accept)))}
	q.Path = func(share time.Duration) string { // made only if a request is needed
		path := string(request.Path) + "?consistency=" + string(read.Consistency)
		if read.Seen != 0 {
			path += "&session_token=" + storehttp.SessionToken(read.Seen)
		}
		return fmt.Sprintf("%s&timeout=%v", path, share)
	}
	if accept != nil {
		q.Header = http.Header{"Accept": {string(accept)}}
	}
	got, err := r.Learners.Ask(request.Ticket, q)
	if err != nil {
		httpio.WriteProblem(httpio.FastResponse{Answer: a}, storehttp.Problem(err))
		return true
	}
	if got.Status == http.StatusUnauthorized {
		got.Close()
		r.ForgetFastCaller(request)
		return false // the login has ended, or none seemed needed; gin logs in again
	}
	if request.Ticket.Answer(int64(len(got.Body))) != nil {
		got.Close()
		return false
	}
	return writeFast(got, a)
}
