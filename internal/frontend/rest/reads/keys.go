package reads

import (
	"context"
	"fmt"
	"net/http"
	"unicode/utf8"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/http/http1"
	"paxos/internal/node/httpbase"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storehttp"
	"paxos/internal/store/storeio"
	"paxos/kv"
	"paxos/paxos"
)

// AsksStream reports whether a request asks for a stream of reads.
func AsksStream(c *gin.Context) bool {
	return c.FullPath() == "/kv" && c.Request.Method == http.MethodGet && httpio.AsksStream(c)
}

// GetKV answers GET /kv: one key raw, or a range as JSON. It opens a stream of reads too.
func (s *Server) GetKV(c *gin.Context) error {
	if AsksStream(c) {
		return s.streams.Open(c)
	}
	span, err := s.PathSpan(c)
	if err != nil {
		return httpio.BadRequest(err, storeio.SpanHint)
	}
	if span.End != "" {
		return s.keys(c, span)
	}
	return s.key(c, span.Key, httpio.WantsJSON(c))
}

// GetRead answers GET /read: a key, or the values in log order.
func (s *Server) GetRead(c *gin.Context) error {
	key, given := c.GetQuery("key")
	if !given {
		if err := httpio.Misplaced(c, storeio.KeyParameters, "key"); err != nil {
			return err
		}
		return s.readValues(c)
	}
	if err := s.CheckReadKey(c, key); err != nil {
		return err
	}
	return s.key(c, key, true)
}

// key answers one key, as of ?revision= if that is given.
func (s *Server) key(c *gin.Context, key string, asJSON bool) error {
	ask, err := storeio.ParseKeyQuery(c)
	if err != nil {
		return err
	}
	return httpio.TicketOf(c).Fit(c.Request.Context(), func() error {
		view, fresh, err := s.state(c)
		if err != nil {
			return err
		}
		var loads kv.Loads
		got, fail := view.Deferring(&loads).Range(kv.Range{Span: kv.Span{Key: key}, Revision: ask.Revision})
		if fail != nil {
			return store.StateError(view, fail)
		}
		found := store.KeyRead{Key: key, Found: len(got.KVs) > 0}
		if found.Found && ask.Has.Status(storeio.Tag{Revision: got.KVs[0].Mod, JSON: asJSON}) == http.StatusOK {
			if err := httpio.TicketOf(c).WholeAnswer(loads.Bytes()); err != nil {
				return err
			}
			if err := loads.Load(); err != nil {
				return store.LostError(err)
			}
		}
		if found.Found {
			found.KV = got.KVs[0]
		}
		if err = reserveValue(httpio.TicketOf(c), found.KV.Value, asJSON); err == nil {
			writeKey(httpio.Response{Context: c}, found, ask.Has, fresh, asJSON)
		}
		return err
	})
}

func writeKey(w httpio.ResponseWriter, k store.KeyRead, has *storeio.Preconditions, fresh client.Freshness,
	asJSON bool) {
	if k.Denied != nil {
		httpio.WriteProblem(w, storehttp.Problem(k.Denied))
		return
	}
	w.Header("Vary", "Accept")
	if !k.Found {
		httpio.WriteProblem(w, httpbase.NewProblem("no-such-key", http.StatusNotFound,
			fmt.Sprintf("there is no key %q", storeio.Clip(k.Key)), ""))
		return
	}
	now := storeio.Tag{Revision: k.KV.Mod, JSON: asJSON}
	w.Header("ETag", now.String())
	switch has.Status(now) {
	case http.StatusNotModified:
		w.WriteStatus(http.StatusNotModified)
		return
	case http.StatusPreconditionFailed:
		httpio.WriteProblem(w, httpbase.NewProblem(string(store.ConditionFailed), http.StatusPreconditionFailed,
			"the key's revision does not match If-Match",
			"read the key without If-Match to get its current revision"))
		return
	}
	if asJSON {
		got := client.Got{KV: client.ShownKey(k.KV, false), Freshness: fresh}
		w.Write(http.StatusOK, "application/json", append(storeio.AppendGot(w.Buffer(), got), '\n'))
		return
	}
	w.Number(client.HeaderCreate, uint64(k.KV.Create))
	w.Number(client.HeaderMod, uint64(k.KV.Mod))
	w.Number(client.HeaderVersion, k.KV.Version)
	if k.KV.Lease != 0 {
		w.Header(client.HeaderLease, k.KV.Lease.String())
	}
	// A value is whatever somebody wrote: no browser shall guess what it is.
	w.Header("X-Content-Type-Options", "nosniff")
	kind := "application/octet-stream"
	if utf8.ValidString(k.KV.Value) {
		kind = "text/plain; charset=utf-8"
	}
	w.Write(http.StatusOK, kind, append(w.Buffer(), k.KV.Value...))
}

// FastGet answers GET /kv/KEY over internal/http/http1.
func (s *Server) FastGet(r *http1.Request, a *http1.Answer) bool {
	key, ok := s.FastKey(r)
	if !ok {
		return false
	}
	read, ok := s.FastRead(r)
	if !ok {
		return false
	}
	w := httpio.FastResponse{Answer: a}
	got, source, err := s.reader.Key(context.Background(), read, key, r.Ticket)
	if serve.LacksRoom(err) { // gin's handler waits for it
		return false
	}
	if store.IsUnauthenticated(err) { // perhaps another login helps
		s.ForgetFastCaller(r)
		return false
	}
	if err != nil {
		if source.Learner != "" {
			storeio.WriteSource(w, source)
		}
		httpio.WriteProblem(w, storehttp.Problem(err))
		return true
	}
	asJSON := httpio.NamesJSON(string(r.Header(http1.Accept)))
	if reserveValue(r.Ticket, got.KV.Value, asJSON) != nil {
		return false
	}
	writeKey(w, got, nil, storeio.WriteSource(w, source), asJSON)
	return true
}

func (s *Server) keys(c *gin.Context, span kv.Span) error {
	ask, err := storeio.ParseRange(c, span)
	if err != nil {
		return err
	}
	return replyPage(c, func() (pageReader, error) {
		view, fresh, err := s.state(c)
		return func(size *pageSize) (any, error) {
			keys, err := readPage(view, ask, size)
			keys.Freshness = fresh
			return keys, err
		}, err
	})
}

func readPage(view kv.UserView, r storeio.RangeQuery, size *pageSize) (client.Keys, error) {
	ask := r.Range
	ask.Limit = size.limit(ask.Limit)
	ask.NoCount = r.Page.Count != 0 // the first page counted
	if ask.CountOnly {
		ask.Limit = 0
	}
	got, fail := view.Deferring(&size.loads).Range(ask)
	if fail != nil {
		return client.Keys{}, store.StateError(view, fail)
	}
	loaded, err := size.load(len(got.KVs))
	if err != nil {
		return client.Keys{}, err
	}
	got.KVs, got.More = got.KVs[:loaded], got.More || loaded < len(got.KVs)
	keys := client.Keys{Keys: make([]client.KV, 0, len(got.KVs)), Count: paxos.Number(got.Count), More: got.More}
	if r.Page.Count != 0 {
		keys.Count = paxos.Number(r.Page.Count)
	}
	for _, one := range got.KVs {
		if !size.add(one.Key, one.Value) {
			keys.More = true
			break
		}
		keys.Keys = append(keys.Keys, client.ShownKey(one, r.KeysOnly))
	}
	if n := len(keys.Keys); keys.More && n > 0 {
		next := storeio.Page{Revision: r.Revision, Count: uint64(keys.Count), Last: got.KVs[n-1].Key}
		if next.Revision == 0 {
			next.Revision = view.Revision()
		}
		keys.Page = next.String()
	}
	return keys, nil
}
