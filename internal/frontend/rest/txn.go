package rest

import (
	"errors"
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/base/jsonlines"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/node/httpio"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

const txnHint = `for example {"if":[{"key":"a","version":"0"}],"then":[{"put":{"key":"a","value":"1"}}]}`

// postTxn answers POST /txn: it executes a transaction. An error names the invalid part.
func (s *storeWriter) postTxn(c *gin.Context) error {
	b, err := httpio.ReadBody(c, s.JSONBytes())
	if err != nil {
		return err
	}
	txn, err := s.readTxn(b)
	if err == nil {
		err = httpio.RefuseHeaders(c, "If-Match", "If-None-Match")
	}
	if err == nil {
		var headerFences []kv.Fence
		headerFences, err = parseFences(c)
		txn.Fences = append(txn.Fences, headerFences...)
	}
	if err != nil {
		return httpio.BadRequest(err, txnHint)
	}
	call, err := s.ParseCall(c)
	if err != nil {
		return err
	}
	result, err := s.store.Do(c.Request.Context(), call, txn)
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, api.Written{Revision: paxos.Number(result.Revision),
		Succeeded: result.Succeeded,
		Responses: kvjson.ResponsesToJSON(result.Responses, kvjson.Branch(txn, result.Succeeded)),
		Command:   s.commandInfo(result.Command)})
}

func (s *storeWriter) readTxn(b []byte) (kv.Txn, error) {
	masked, found := maskItems(b)
	if err := s.checkShape(masked, "a transaction of more than %d operations and conditions"); err != nil {
		return kv.Txn{}, err
	}
	var fields api.Txn
	if err := paxos.StrictJSON(masked, &fields); err != nil {
		return kv.Txn{}, err
	}
	return s.txnReader(found).Txn(&fields)
}

// txnReader returns a parser for a body in which maskItems has replaced the items of appends, which are arbitrary JSON,
// by their indexes in found.
func (s *storeWriter) txnReader(found items) *kvjson.TxnReader {
	return &kvjson.TxnReader{KeyBytes: s.Node.Settings.MaxKeyBytes, ValueBytes: s.Settings.MaxValueBytes,
		Item: found.itemAt}
}

// checkShape refuses a body with more than --max-operations items in its lists, before it is decoded. format is the
// text of that error, with a %d for the limit.
func (s *storeWriter) checkShape(b []byte, format string) error {
	err := jsonlines.CheckShape(b, s.Node.Settings.MaxOperations)
	if _, tooMany := errors.AsType[kv.SizeError](err); tooMany {
		return kv.Oversize(format, s.Node.Settings.MaxOperations)
	}
	return err
}
