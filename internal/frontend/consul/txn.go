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
	"paxos/internal/store/flat"
	"paxos/paxos"
)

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

// auditVerbs are the words of the audit log for the verbs.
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

func (s *Server) check(o *operation) error {
	switch {
	case !slices.Contains(writeVerbs, o.Verb) && !slices.Contains(readVerbs, o.Verb):
		return badRequest("unknown KV verb %.40q: use one of %v", o.Verb, slices.Concat(writeVerbs, readVerbs))
	case len(o.Value) > valueBytes:
		return refuse(http.StatusRequestEntityTooLarge, "Value too large: it has %d bytes, at most %d are allowed",
			len(o.Value), valueBytes)
	}
	return cmp.Or(o.bodyScope.check(), s.checkName(o.Key, o.isTree()))
}

// failure says why an operation keeps its transaction from being applied.
type failure struct {
	OpIndex   int
	What      string
	noSession bool
}

// outcome is what became of a transaction. It has results, or failures and no effect.
type outcome struct {
	results  []entry
	failures []failure
	revision kv.Revision
}

func (s *Server) parseTxn(body []byte) ([]operation, error) {
	err := jsonlines.CheckShape(body, txnOperations)
	if _, tooMany := errors.AsType[kv.SizeError](err); tooMany {
		return nil, refuse(http.StatusRequestEntityTooLarge, "Transaction contains too many operations (more than %d)",
			txnOperations)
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
		var one struct{ KV, Node, Service, Check *operation }
		if err := json.Unmarshal(text, &one); err != nil {
			return nil, badRequest("Failed to parse body: operation %d: %v", i, err)
		}
		if one.KV == nil || one.Node != nil || one.Service != nil || one.Check != nil {
			return nil, badRequest("operation %d is not a KV operation; for the others, use catalog/register", i)
		}
		if err := s.check(one.KV); err != nil {
			return nil, fmt.Errorf("operation %d: %w", i, err)
		}
		operations[i] = *one.KV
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
	r.asked.Keys = nil
	for _, o := range operations {
		r.asked.Keys = append(r.asked.Keys, auditlog.Key{Verb: auditVerbs[o.Verb], Key: o.Key, Prefix: o.isTree()})
		if o.isWrite() {
			fresh = flat.Linearizable
		}
	}
	done, err := s.execute(ctx, r, fresh, operations)
	if err != nil {
		return answer{}, err
	}
	results := make([]struct{ KV *entry }, len(done.results))
	for i := range results {
		results[i].KV = &done.results[i]
	}
	a := framedListAnswer(`{"Results":[`, results, `],"Errors":null}`)
	if len(done.failures) > 0 {
		a = framedListAnswer(`{"Results":null,"Errors":[`, done.failures, `]}`)
		a.status = http.StatusConflict
	}
	a.index = done.revision
	return a, nil
}

// execute applies all operations or none. It repeats only an attempt that certainly had no effect.
func (s *Server) execute(ctx context.Context, r *request, fresh flat.Freshness,
	operations []operation) (done outcome, _ error) {
	err := flat.RetryConflicts(ctx, func() (err error) {
		done, err = s.attempt(ctx, r, fresh, operations)
		return err
	})
	if r.asked.Revision = paxos.Number(done.revision); len(done.failures) > 0 {
		r.asked.Reason = string(store.ConditionFailed)
	}
	return done, err
}

// attempt reads what the operations need, plays them on a draft, and writes its changes if what was read still holds.
func (s *Server) attempt(ctx context.Context, r *request, fresh flat.Freshness,
	operations []operation) (outcome, error) {
	d, by := newDraft(operations), r.by
	read, err := s.readRanges(ctx, r, fresh, slices.Concat(d.keyRanges(), d.treeRanges()))
	if err != nil {
		return outcome{}, err
	}
	trees, err := d.load(read.Responses)
	if err != nil {
		return outcome{}, err
	}
	done, err := d.play(trees)
	if done.revision = read.Revision; err == nil {
		err = s.findDelays(ctx, r, d)
	}
	if err != nil {
		return done, err
	}
	writes := d.writes()
	if len(done.failures) > 0 || len(writes) == 0 {
		if probe := d.rightsProbe(by, false); probe != nil {
			_, err = s.Store.Txn(ctx, by, fresh, kv.Txn{Then: probe})
		}
		return done, err
	}
	// No condition can tell that a key has left a tree, so the command reads the trees again. They decide nothing.
	command := kv.Txn{If: d.conditions(), Then: slices.Concat(d.treeRanges(), writes),
		Else: d.rightsProbe(by, true)}
	written, err := s.Store.Txn(ctx, by, fresh, command)
	if err != nil {
		return outcome{}, err
	} else if !written.Succeeded {
		return outcome{}, flat.ErrConflict
	}
	d.revision = index(written.Revision)
	if done, err = d.play(written.Responses); err != nil {
		return outcome{}, fmt.Errorf("the transaction was applied, but %w", err)
	}
	done.revision = written.Revision
	return done, nil
}
