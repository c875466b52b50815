package rest

import (
	"errors"
	"net/http"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
	"paxos/paxos"
)

// newRestore returns the command by which paxosctl undo restores a key to an earlier value. The command is a kv.Flat,
// the kind of transaction that the etcd and Consul front ends use, whose larger limit admits the values of all APIs.
func (s *storeWriter) newRestore(call store.Call, r *api.RestoreOp) (*pendingCommand, error) {
	key := string(r.Key)
	// With an annotation, a caller could forge Consul's sessions and the owners of leases.
	if _, _, isAnnotation := kv.AnnotationOf(key); isAnnotation {
		return nil, errors.New("restore: the key is one of the store's own")
	}
	var t kv.Flat
	addRestored(&t.Txn, key, &r.RestoredValue)
	t.Then[0].Put.TTL = paxos.LogTime(r.TTL)
	// The caller saw the key at revision SeenAt. It must not have been deleted since then.
	if r.SeenAt != 0 {
		t.If = append(t.If, kv.Compare{Span: kv.Span{Key: key}, Target: kv.TargetDeletion, Relation: kv.Less,
			Number: uint64(r.SeenAt) + 1})
	}
	if r.Annotation != nil {
		// Restore the key's annotation too, which has Consul's extra data.
		addRestored(&t.Txn, kv.Lasting.Key(key), r.Annotation)
	}
	request, err := s.store.CheckFlat(call, t)
	return &pendingCommand{Pending: store.Pending{Request: request}, write: &store.Write{Op: t.Then[0]}}, err
}

// addRestored adds a put of r to t. If r has a revision, the key must still have that revision.
func addRestored(t *kv.Txn, key string, r *api.RestoredValue) {
	if r.Mod != nil {
		t.If = append(t.If, kv.Compare{Span: kv.Span{Key: key}, Target: kv.TargetMod, Number: uint64(*r.Mod)})
	}
	t.Then = append(t.Then, kv.Op{Put: &kv.Put{Key: key, Value: string(r.Value), Lease: r.Lease}})
}

// postRevision answers POST /revision: it raises the revision before an import from another store.
func (s *storeWriter) postRevision(c *gin.Context) error {
	const hint = `for example {"above":"6312","prefixes_base64":["L3JlZ2lzdHJ5Lw=="]}`
	var request api.RevisionRaise
	if err := httpio.ReadJSON(c, httpio.MessageBytes, &request, hint); err != nil {
		return err
	}
	if request.Above == 0 || len(request.Prefixes) == 0 {
		return httpio.BadRequest(errors.New(`the fields "above" and "prefixes_base64" are needed`), hint)
	}
	call, err := s.parseUnconditional(c, hint)
	if err != nil {
		return err
	}
	skip := kv.Skip{Above: kv.Revision(request.Above)}
	for _, prefix := range request.Prefixes {
		skip.Spans = append(skip.Spans, kv.FlatSpan(kv.Prefix(string(prefix))))
	}
	result, err := s.store.Do(c.Request.Context(), call, skip)
	if err != nil {
		return err
	}
	return storeio.Reply(c, http.StatusOK, api.Written{Revision: paxos.Number(result.Revision), Succeeded: true,
		Command: s.commandInfo(result.Command)})
}
