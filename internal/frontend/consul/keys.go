package consul

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/security/auditlog"
	"paxos/internal/store/flat"
)

// keyRoom is what the keys of annotations need beyond a name, in bytes.
const keyRoom = 16

// checkName checks the name of a key, or a prefix, which may be empty.
func (s *Server) checkName(name string, isPrefix bool) error {
	if name == "" && !isPrefix {
		return badRequest("Missing key name")
	}
	if most := s.Settings.MaxKeyBytes - keyRoom; len(name) > most {
		return refuse(http.StatusRequestEntityTooLarge, "Key too long: it has %d bytes, at most %d are allowed",
			len(name), most)
	}
	return nil
}

// listCopies returns the bytes that a listAnswer of keys needs: the list of entries, and the JSON of one value.
func listCopies(size int64) int64 { return size/4 + 4*min(size, valueBytes) }

func (s *Server) getKeys(ctx context.Context, r *request) (answer, error) {
	span, isPrefix := keySpan(r.name), r.query.Has("recurse") || r.query.Has("keys")
	if err := s.checkName(r.name, isPrefix); err != nil {
		return answer{}, err
	}
	budget.TicketOf(ctx).Copies = listCopies
	if r.query.Has("keys") {
		return s.getNames(ctx, r)
	} else if isPrefix {
		span = treeSpan(r.name)
	}
	found, err := s.read(ctx, r, entryRanges(span)...)
	if err != nil {
		return answer{}, err
	}
	entries, err := entriesOf(found.responses)
	a := listAnswer(entries)
	if len(entries) == 0 {
		a = answer{status: http.StatusNotFound}
	} else if r.query.Has("raw") && !isPrefix {
		a = textAnswer(http.StatusOK, string(entries[0].Value))
	}
	a.index = found.index
	return a, err
}

func (s *Server) getNames(ctx context.Context, r *request) (answer, error) {
	found, err := s.read(ctx, r, kv.Op{Range: &kv.Range{Span: treeSpan(r.name), KeysOnly: true}})
	if err != nil {
		return answer{}, err
	}
	separator := cmp.Or(r.query.Get("separator"), r.query.Get("seperator")) // Consul takes both
	names := make([]string, len(found.responses[0].KVs))
	for i, key := range found.responses[0].KVs {
		names[i] = kv.FlatName(key.Key)
		if at := strings.Index(names[i][len(r.name):], separator); at >= 0 && separator != "" {
			names[i] = names[i][:len(r.name)+at+len(separator)]
		}
	}
	a := listAnswer(slices.Compact(names))
	if len(names) == 0 && r.name != "" {
		a = answer{status: http.StatusNotFound}
	}
	a.index = found.index
	return a, nil
}

// putVerbs are the verbs of a PUT with one of these parameters.
var putVerbs = map[string]verb{"": verbSet, "cas": verbCAS, "acquire": verbLock, "release": verbUnlock}

func (s *Server) putKey(ctx context.Context, r *request) (answer, error) {
	mode, err := r.oneOf("cas", "acquire", "release")
	if err != nil {
		return answer{}, err
	}
	o := operation{Verb: putVerbs[mode], Key: r.name, Value: r.body}
	o.Session = cmp.Or(r.query.Get("acquire"), r.query.Get("release"))
	if o.lacksSession() {
		return answer{}, badRequest("Missing session: use the ID that PUT /v1/session/create returned")
	}
	if o.Flags, err = r.number("flags"); err != nil {
		return answer{}, err
	}
	return s.executeOne(ctx, r, o)
}

func (s *Server) deleteKeys(ctx context.Context, r *request) (answer, error) {
	if said := r.query.Get("recurse"); strings.EqualFold(said, "false") || said == "0" {
		r.query.Del("recurse") // Consul would delete the tree, which nobody means by this
	}
	mode, err := r.oneOf("cas", "recurse")
	if err != nil {
		return answer{}, err
	}
	return s.executeOne(ctx, r, operation{Verb: deleteVerbs[mode], Key: r.name})
}

// deleteVerbs are the verbs of a DELETE with one of these parameters.
var deleteVerbs = map[string]verb{"": verbDelete, "cas": verbDeleteCAS, "recurse": verbDeleteTree}

// executeOne executes an operation with the index of the parameter cas, and answers whether it succeeded.
func (s *Server) executeOne(ctx context.Context, r *request, o operation) (answer, error) {
	cas, err := r.number("cas")
	o.Index = index(cas)
	if err := cmp.Or(err, s.check(&o)); err != nil {
		return answer{}, err
	}
	r.asked.Verb, r.asked.Keys = auditVerbs[o.Verb], []auditlog.Key{{Key: o.Key, Prefix: o.isTree()}}
	done, err := s.execute(ctx, r, flat.Linearizable, []operation{o})
	if err != nil {
		return answer{}, err
	}
	if len(done.failures) > 0 && done.failures[0].noSession {
		return answer{}, refuse(http.StatusInternalServerError, "%s", done.failures[0].What)
	}
	return jsonAnswer(len(done.failures) == 0), nil
}
