package reads

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/internal/base/codec"
	"paxos/internal/node/httpbase"
	"paxos/internal/node/httpio"
	"paxos/kv"
)

// EncodeRepair returns the body of POST /repair, which asks for the value of a head.
func EncodeRepair(h kv.Head) []byte {
	return codec.PutID(codec.PutUint(codec.PutBytes(nil, h.Key), h.Mod), h.Hash)
}

// PostRepair answers POST /repair with a value that is damaged at another learner. Any state will do, however old,
// because the caller checks the hash.
func (s *Server) PostRepair(c *gin.Context) error {
	body, err := httpio.ReadBody(c, httpio.MessageBytes)
	if err != nil {
		return err
	}
	r := codec.NewReader(body)
	key, revision, hash := r.String("key"), kv.Revision(r.Uint("revision")), r.ID("hash")
	if err := r.End(kv.ErrFormat); err != nil {
		return httpio.BadRequest(err, "this endpoint is for learners; programs read with GET /kv")
	}
	var view *kv.View
	if err := s.Look(c, func() { view = s.reader.Machine.View() }); err != nil {
		return err
	}
	value := view.CopyOf(key, revision, hash)
	if value == "" {
		return httpbase.NewProblem("no-such-key", http.StatusNotFound, "this learner has no intact copy of the value",
			"ask another learner")
	}
	httpio.WriteBody(c, http.StatusOK, "application/octet-stream", []byte(value))
	return nil
}
