package reads

import (
	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/frontend/rest/streams"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/flat"
	"paxos/internal/store/storeio"
	"paxos/kv"
)

// Server answers reads at a learner.
type Server struct {
	*storeio.Endpoint
	reader  *store.Reader
	feed    *flat.Store // for watches and waits
	streams *streams.Server
}

// New makes a server.
func New(e *storeio.Endpoint, r *store.Reader) *Server {
	s := &Server{Endpoint: e, reader: r, feed: flat.NewAtLearner(r)}
	s.streams = s.newStreams()
	return s
}

// Streams are the streams of client services.
func (s *Server) Streams() *streams.Server { return s.streams }

// GetWatch answers GET /watch.
func (s *Server) GetWatch(c *gin.Context) error {
	return s.ServeWatch(c, s.feed, s.reader.Watches, s.reader.Page)
}

// answer begins the answer of a read: it says of which state it is, or fails.
func answer(c *gin.Context, source store.Source, err error) (freshness client.Freshness, _ error) {
	if source.Learner != "" {
		freshness = storeio.WriteSource(httpio.Response{Context: c}, source)
	}
	return freshness, err
}

// state gives a state that is as fresh as the request says.
func (s *Server) state(c *gin.Context) (kv.UserView, client.Freshness, error) {
	read, err := s.ParseRead(c)
	if err != nil {
		return kv.UserView{}, client.Freshness{}, err
	}
	view, source, err := s.reader.State(c.Request.Context(), read)
	fresh, err := answer(c, source, err)
	return view, fresh, err
}
