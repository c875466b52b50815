package reads

import (
	"errors"

	"github.com/gin-gonic/gin"

	"paxos/client"
	"paxos/internal/frontend/rest/storeio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/kv"
	"paxos/paxos"
)

// watchSink writes what a watch tells.
type watchSink struct {
	*storeio.EventStream
	learner paxos.NodeID
}

func (w watchSink) Progress(to kv.Revision) error {
	return w.Event("progress", to, client.Progress{Revision: paxos.Number(to), Learner: w.learner})
}

// GetWatch answers GET /watch: changes as they happen.
func (s *Server) GetWatch(c *gin.Context) error {
	ask, err := s.ParseWatch(c)
	if err != nil {
		return err
	}
	read, err := s.ParseRead(c)
	if err != nil {
		return err
	}
	w, err := s.reader.OpenWatch(c.Request.Context(), read, ask)
	if w != nil {
		_, err = answer(c, w.Source, err)
	}
	if err != nil {
		storeio.FailWatch(c, err)
		return nil
	}
	defer w.Close()
	sink := watchSink{storeio.BeginEvents(c), s.Settings.ID}
	err = w.Follow(c.Request.Context(), sink)
	var e *serve.Error
	if store.IsCompacted(err) && errors.As(err, &e) {
		err = sink.Event("resync", 0, client.Resync{Revision: paxos.Number(w.From),
			Compacted: paxos.Number(store.CompactedOf(e)), Hint: ask.ResyncHint()})
	}
	if err != nil {
		c.Abort() // the reader is gone, or does not read
	}
	return nil
}
