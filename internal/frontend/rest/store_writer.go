package rest

import (
	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/frontend/rest/streams"
	"paxos/internal/kv"
	"paxos/internal/kvjson"
	"paxos/internal/node/httpio"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// storeWriter answers writes at a client service.
type storeWriter struct {
	*storeio.Endpoint
	store   *store.Store
	streams *streams.Server
}

// newStoreWriter returns the handlers of writes, with the server of their streams.
func newStoreWriter(e *storeio.Endpoint, s *store.Store) *storeWriter {
	w := &storeWriter{Endpoint: e, store: s}
	w.streams = w.newStreams()
	return w
}

func (s *storeWriter) commandInfo(c serve.Command) api.Command {
	return storeio.CommandJSON(c, s.Settings.ID)
}

// writeJSON returns the answer to a successful write of a key. Only the answer to an increment includes the key's new
// value.
func (s *storeWriter) writeJSON(w *store.Write, result store.WriteResult) api.Written {
	out := api.Written{Revision: paxos.Number(result.Revision), Succeeded: true, Prev: prevJSON(result.Prev),
		Command: s.commandInfo(result.Command)}
	if result.Key != nil {
		key := kvjson.KeyToJSON(*result.Key, w.Increment == nil)
		out.Key = &key
	}
	if w.Append != nil {
		out.Count = paxos.Number(result.Count)
	}
	return out
}

func prevJSON(keys []kv.KeyValue) []api.KV {
	if keys == nil {
		return nil
	}
	return kvjson.KeysToJSON(keys, false)
}

// deleteAnswer is the answer to a delete. Unlike api.Written, it includes a count of 0.
type deleteAnswer struct {
	api.Written
	Deleted paxos.Number `json:"deleted"`
}

func (s *storeWriter) deleteJSON(result store.WriteResult) deleteAnswer {
	return deleteAnswer{api.Written{Revision: paxos.Number(result.Revision), Succeeded: true,
		Prev:    prevJSON(result.Prev),
		Command: s.commandInfo(result.Command)}, paxos.Number(result.Count)}
}

// parseUnconditional parses the options of a write that takes no conditions, and refuses condition headers.
func (s *storeWriter) parseUnconditional(c *gin.Context, hint string) (store.Call, error) {
	if err := httpio.RefuseHeaders(c, storeio.ConditionHeaders...); err != nil {
		return store.Call{}, httpio.BadRequest(err, hint)
	}
	return s.ParseCall(c)
}
