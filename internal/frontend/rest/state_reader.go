package rest

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/frontend/rest/streams"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
)

// stateReader answers reads at a learner.
type stateReader struct {
	*keyReader
	reader  *store.Reader
	streams *streams.Server
}

// newStateReader returns the handlers of a learner, with the server of its streams.
func newStateReader(e *storeio.Endpoint, r *store.Reader) *stateReader {
	s := &stateReader{keyReader: &keyReader{Endpoint: e, store: store.NewAtLearner(r), watches: r.Watches}, reader: r}
	s.streams = s.newStreams()
	return s
}

// requestsReadStream reports whether a request asks for a stream of reads.
func requestsReadStream(c *gin.Context) bool {
	return c.FullPath() == "/kv" && c.Request.Method == http.MethodGet && httpio.RequestsStream(c)
}

// getKV answers GET /kv as keyReader.getKV does, unless the request asks for a stream of reads. Then it opens that
// stream.
func (s *stateReader) getKV(c *gin.Context) error {
	if requestsReadStream(c) {
		return s.streams.Open(c)
	}
	return s.keyReader.getKV(c)
}

// withFreshness describes the source of a read in the response's headers, even if the read has failed. It returns the
// same description for the body, and err.
func withFreshness(c *gin.Context, source store.Source, err error) (freshness api.Freshness, _ error) {
	if source.Learner != "" {
		freshness = storeio.WriteSource(c.Writer.Header(), source)
	}
	return freshness, err
}

// state returns a state that is as fresh as the request demands.
func (s *stateReader) state(c *gin.Context) (kv.UserView, api.Freshness, error) {
	read, err := s.ParseRead(c)
	if err != nil {
		return kv.UserView{}, api.Freshness{}, err
	}
	view, source, err := s.reader.State(c.Request.Context(), read)
	fresh, err := withFreshness(c, source, err)
	return view, fresh, err
}
