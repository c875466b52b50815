package rest

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/base/codec"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store/storeio"
)

// EncodeRepair returns the body of POST /repair, by which a learner asks another for a value that is damaged on its own
// disk. h has the value's key, revision and hash.
func EncodeRepair(h kv.Head) []byte {
	return codec.PutID(codec.PutUint(codec.PutBytes(nil, h.Key), h.Mod), h.Hash)
}

// postRepair answers POST /repair with a value that is damaged at another learner. Any state will do, however old,
// because the caller checks the hash.
func (s *stateReader) postRepair(c *gin.Context) error {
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
	if err := s.InspectLoop(c, func() { view = s.reader.Machine.View() }); err != nil {
		return err
	}
	value := view.CopyOf(key, revision, hash)
	if value == "" {
		return httpio.NewProblem("no-such-key", http.StatusNotFound, "this learner has no intact copy of the value",
			"ask another learner")
	}
	httpio.WriteBody(c, http.StatusOK, "application/octet-stream", []byte(value))
	return nil
}

// getRepair answers GET /repair with the values that this learner has lost.
func (s *stateReader) getRepair(c *gin.Context) error {
	var losses api.Losses
	if err := s.InspectLoop(c, func() { losses = s.reader.Losses() }); err != nil {
		return err
	}
	if losses.Values == nil {
		losses.Values = []api.LostValue{}
	}
	return storeio.Reply(c, http.StatusOK, losses)
}

// putRepair answers PUT /repair, whose body is a lost value. It bypasses the log, because applying the log may be
// blocked until this value arrives.
func (s *stateReader) putRepair(c *gin.Context) error {
	value, err := httpio.ReadBody(c, kv.MaxValue)
	if err != nil {
		return err
	}
	if s.reader.Supply(string(value)) == 0 {
		return httpio.NewProblem("no-such-key", http.StatusNotFound, "this learner has lost no value with that hash",
			"GET /repair lists the lost values")
	}
	return storeio.Reply(c, http.StatusOK, struct{}{})
}
