package rest

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// postSend answers POST /send: it appends a value to the store's append-only log of values, and answers when the
// command is chosen and applied. With ?wait=none it answers at once, with the path of the outcome. The route also
// accepts many commands, and opens command streams.
func (s *storeWriter) postSend(c *gin.Context) error {
	if httpio.RequestsStream(c) {
		return s.streams.Open(c)
	}
	call, err := s.ParseCall(c)
	if err != nil {
		return err
	}
	wait, given := c.GetQuery("wait")
	if given && wait != "none" {
		return httpio.BadRequest(fmt.Errorf("parameter wait: %q is not none, the only allowed value", wait),
			"omit it to wait for the outcome")
	}
	if isNDJSON(c) {
		if given {
			return httpio.BadRequest(errors.New("parameter wait: NDJSON requests always wait for the outcome"),
				"omit the parameter")
		}
		return s.postLines(c, call.Timeout, false)
	}
	// In JSON, one byte of a value may take six: \u0000.
	b, err := httpio.ReadBody(c, 6*int64(s.Settings.MaxValueBytes)+httpio.SmallRequestBytes)
	if err != nil {
		return err
	}
	if isList(b) {
		if given {
			return httpio.BadRequest(errors.New("parameter wait: a list is answered only when all outcomes are known"),
				"omit the parameter")
		}
		return s.postList(c, b, call)
	}
	request, err := readSend(s.Endpoint, storeio.KeyHeader(c), b)
	if err != nil {
		return httpio.BadRequest(err, `for example {"value": "teste123"}`)
	}
	call.Key = request.Key
	sent, err := s.store.Send(c.Request.Context(), call, *request.Value, given)
	if err != nil {
		return err
	}
	if sent.Pending {
		return storeio.Reply(c, http.StatusAccepted, s.sentJSON(sent))
	}
	return storeio.Reply(c, http.StatusOK, s.sentJSON(sent))
}

func (s *storeWriter) sentJSON(sent store.SendResult) api.Sent {
	c := s.commandInfo(sent.Command)
	out := api.Sent{Session: c.Session, Sequence: c.Sequence, Key: c.IdempotencyKey, Status: "applied", Slot: c.Slot,
		Position: c.Position,
		Client:   c.Client, Outcome: c.Outcome, Revision: paxos.Number(sent.Revision), SessionToken: c.SessionToken}
	if sent.Pending {
		out.Status, out.SessionToken = "pending", ""
	}
	return out
}

// sendJSON is the body of POST /send and POST /propose.
type sendJSON struct {
	Value *string `json:"value"`
	Key   string  `json:"key"`
}

// readSend parses and checks a SendJSON. The idempotency key may also come from the header Idempotency-Key.
func readSend(e *storeio.Endpoint, header []string, b []byte) (request sendJSON, err error) {
	if err := paxos.StrictJSON(b, &request); err != nil {
		return request, err
	}
	if request.Value == nil {
		return request, errors.New(`field "value" is missing`)
	}
	if n, limit := len(*request.Value), e.Settings.MaxValueBytes; n > limit {
		return request, kv.Oversize("the value has %d bytes, at most %d are allowed", n, limit)
	}
	if request.Key, err = storeio.IdempotencyKey(header, request.Key); err != nil {
		return request, err
	}
	_, err = store.CheckCommand(paxos.Command{Session: 1, Sequence: 1, Key: request.Key,
		Body: kv.Append(*request.Value)},
		e.Node.Limits())
	return request, err
}

// deleteOutcomeOfKey answers DELETE /outcome/KEY. Unless a command was already applied under the key, it ensures that
// none ever will be.
func (s *storeWriter) deleteOutcomeOfKey(c *gin.Context) error {
	key, err := storeio.CommandKey(c)
	if err != nil {
		return err
	}
	return s.burn(c, kv.BurnKey(key))
}

// deleteOutcomeOfName is like deleteOutcomeOfKey, for a command that is named by its session and sequence.
func (s *storeWriter) deleteOutcomeOfName(c *gin.Context) error {
	name, err := storeio.CommandName(c.Param("key"), c.Param("sequence"))
	if err != nil {
		return err
	}
	return s.burn(c, kv.Burn(name))
}

func (s *storeWriter) burn(c *gin.Context, command []byte) error {
	timeout, err := s.ParseTimeout(c)
	if err != nil {
		return err
	}
	call := store.Call{Caller: storeio.CallerOf(c), Timeout: timeout}
	found, err := s.store.Burn(c.Request.Context(), call, command)
	if err != nil {
		return err
	}
	out, err := storeio.OutcomeJSON(store.OutcomeOf(found))
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, out)
}
