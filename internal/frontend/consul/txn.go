package consul

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"paxos/internal/base/jsonlines"
	"paxos/internal/kv"
	"paxos/internal/security/auditlog"
	"paxos/internal/store"
	"paxos/paxos"
)

// verb is the kind of an operation in a Consul transaction. A tree is all keys with one prefix.
type verb string

// The verbs of /v1/txn. PUT and DELETE of /v1/kv are transactions with one of them.
const (
	verbSet            verb = "set"
	verbCAS            verb = "cas"
	verbLock           verb = "lock"
	verbUnlock         verb = "unlock"
	verbDelete         verb = "delete"
	verbDeleteCAS      verb = "delete-cas"
	verbDeleteTree     verb = "delete-tree"
	verbGet            verb = "get"
	verbGetOrEmpty     verb = "get-or-empty"
	verbGetTree        verb = "get-tree"
	verbCheckIndex     verb = "check-index"
	verbCheckSession   verb = "check-session"
	verbCheckNotExists verb = "check-not-exists"
)

var (
	writeVerbs = []verb{verbSet, verbCAS, verbLock, verbUnlock, verbDelete, verbDeleteCAS, verbDeleteTree}
	readVerbs  = []verb{verbGet, verbGetOrEmpty, verbGetTree, verbCheckIndex, verbCheckSession, verbCheckNotExists}
)

// auditVerbs maps each verb to its name in the audit log.
var auditVerbs = map[verb]string{
	verbSet: "put", verbCAS: "put", verbLock: "acquire", verbUnlock: "release",
	verbDelete: "delete", verbDeleteCAS: "delete", verbDeleteTree: "delete",
	verbGet: "get", verbGetOrEmpty: "get", verbGetTree: "get",
	verbCheckIndex: "compare", verbCheckSession: "compare", verbCheckNotExists: "compare",
}

// operation is one step of a transaction.
type operation struct {
	Verb    verb
	Key     string
	Value   []byte
	Flags   uint64
	Index   index
	Session string
	bodyScope
}

func (o *operation) isTree() bool { return o.Verb == verbGetTree || o.Verb == verbDeleteTree }

func (o *operation) lacksSession() bool {
	return o.Session == "" && (o.Verb == verbLock || o.Verb == verbUnlock)
}

func (o *operation) isWrite() bool { return slices.Contains(writeVerbs, o.Verb) }

func (s *Server) checkOperation(o *operation) error {
	switch {
	case !slices.Contains(writeVerbs, o.Verb) && !slices.Contains(readVerbs, o.Verb):
		return badRequest("unknown KV verb %.40q: use one of %v", o.Verb, slices.Concat(writeVerbs, readVerbs))
	case len(o.Value) > maxValueBytes:
		return httpErrorf(http.StatusRequestEntityTooLarge, "Value too large: it has %d bytes, at most %d are allowed",
			len(o.Value), maxValueBytes)
	}
	return cmp.Or(o.bodyScope.check(), s.checkName(o.Key, o.isTree()))
}

// failure says why an operation made its transaction fail.
type failure struct {
	OpIndex   int
	What      string
	noSession bool
}

// txnOutcome is the result of a transaction. It has either results, or failures and no effect.
type txnOutcome struct {
	results  []entry
	failures []failure
	revision kv.Revision
}

func (s *Server) parseTxn(body []byte) ([]operation, error) {
	err := jsonlines.CheckShape(body, maxTxnOperations)
	if _, tooMany := errors.AsType[kv.SizeError](err); tooMany {
		return nil, httpErrorf(http.StatusRequestEntityTooLarge,
			"Transaction contains too many operations (more than %d)",
			maxTxnOperations)
	}
	var list []json.RawMessage
	if err == nil {
		err = json.Unmarshal(body, &list)
	}
	if err != nil {
		return nil, badRequest(`Failed to parse body: it must be a list of {"KV":{"Verb":…,"Key":…}}: %v`, err)
	}
	operations := make([]operation, len(list))
	for i, text := range list {
		var item struct{ KV, Node, Service, Check *operation }
		if err := json.Unmarshal(text, &item); err != nil {
			return nil, badRequest("Failed to parse body: operation %d: %v", i, err)
		}
		if item.KV == nil || item.Node != nil || item.Service != nil || item.Check != nil {
			return nil, badRequest("operation %d is not a KV operation; for the others, use catalog/register", i)
		}
		if err := s.checkOperation(item.KV); err != nil {
			return nil, fmt.Errorf("operation %d: %w", i, err)
		}
		operations[i] = *item.KV
	}
	return operations, nil
}

func (s *Server) putTxn(ctx context.Context, r *request) (answer, error) {
	operations, err := s.parseTxn(r.body)
	if err != nil {
		return answer{}, err
	}
	fresh, err := r.freshness()
	if err != nil {
		return answer{}, err
	}
	r.auditEntry.Keys = nil
	for _, o := range operations {
		r.auditEntry.Keys = append(r.auditEntry.Keys,
			auditlog.Key{Verb: auditVerbs[o.Verb], Key: o.Key, Prefix: o.isTree()})
		if o.isWrite() {
			fresh = store.Latest
		}
	}
	result, err := s.execute(ctx, r, fresh, operations)
	if err != nil {
		return answer{}, err
	}
	results := make([]struct{ KV *entry }, len(result.results))
	for i := range results {
		results[i].KV = &result.results[i]
	}
	a := framedListAnswer(`{"Results":[`, results, `],"Errors":null}`)
	if len(result.failures) > 0 {
		a = framedListAnswer(`{"Results":null,"Errors":[`, result.failures, `]}`)
		a.status = http.StatusConflict
	}
	a.index = result.revision
	return a, nil
}

// execute applies all operations or none. It repeats only an attempt that certainly had no effect.
func (s *Server) execute(ctx context.Context, r *request, fresh store.Freshness,
	operations []operation) (result txnOutcome, _ error) {
	err := store.RetryConflicts(ctx, func() (err error) {
		result, err = s.attempt(ctx, r, fresh, operations)
		return err
	})
	if r.auditEntry.Revision = paxos.Number(result.revision); len(result.failures) > 0 {
		r.auditEntry.Reason = string(store.ConditionFailed)
	}
	return result, err
}

// attempt reads the keys that the operations need, and simulates the operations on a draft, an in-memory copy of those
// keys. Then it writes the draft's changes, on condition that the keys are still as they were read. If they are not, it
// returns store.ErrConflict. If there is nothing to write, it only checks that the caller has the right to write. After
// the write, it simulates the operations again, so that the results have the new revision.
func (s *Server) attempt(ctx context.Context, r *request, fresh store.Freshness,
	operations []operation) (txnOutcome, error) {
	d, caller := newDraft(operations), r.caller
	read, err := s.readRanges(ctx, r, fresh, slices.Concat(d.keyRanges(), d.treeRanges()))
	if err != nil {
		return txnOutcome{}, err
	}
	trees, err := d.load(read.Responses)
	if err != nil {
		return txnOutcome{}, err
	}
	result, err := d.simulate(trees)
	if result.revision = read.Revision; err == nil {
		err = s.findDelays(ctx, r, d)
	}
	if err != nil {
		return result, err
	}
	writes := d.writes()
	if len(result.failures) > 0 || len(writes) == 0 {
		if check := d.permissionCheck(caller, false); check != nil {
			_, err = s.Store.Txn(ctx, caller, fresh, kv.Txn{Then: check})
		}
		return result, err
	}
	// No condition can detect that a key was deleted from a tree, so the command reads the trees again. These reads
	// affect only the results, not the writes.
	command := kv.Txn{If: d.conditions(), Then: slices.Concat(d.treeRanges(), writes),
		Else: d.permissionCheck(caller, true)}
	written, err := s.Store.Txn(ctx, caller, fresh, command)
	if err != nil {
		return txnOutcome{}, err
	} else if !written.Succeeded {
		return txnOutcome{}, store.ErrConflict
	}
	d.revision = index(written.Revision)
	if result, err = d.simulate(written.Responses); err != nil {
		return txnOutcome{}, fmt.Errorf("the transaction was applied, but %w", err)
	}
	result.revision = written.Revision
	return result, nil
}
