package consul

import (
	"cmp"
	"context"
	"net/http"
	"sort"
	"strings"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/security/auditlog"
	"paxos/internal/store"
)

// annotationKeyBytes is how much longer an annotation's key may be than the name that it describes.
const annotationKeyBytes = 16

// checkName checks the name of a key, or a prefix, which may be empty.
func (s *Server) checkName(name string, isPrefix bool) error {
	if name == "" && !isPrefix {
		return badRequest("Missing key name")
	}
	if limit := s.Settings.MaxKeyBytes - annotationKeyBytes; len(name) > limit {
		return httpErrorf(http.StatusRequestEntityTooLarge, "Key too long: it has %d bytes, at most %d are allowed",
			len(name), limit)
	}
	return nil
}

// listAnswerOverhead estimates the extra memory that a listAnswer needs for keys of the given total size: the list of
// entries, and the JSON of one value.
func listAnswerOverhead(size int64) int64 { return size/4 + 4*min(size, maxValueBytes) }

// getKeys serves GET /v1/kv. r.name is the Consul key, or with the parameter recurse or keys a prefix.
func (s *Server) getKeys(ctx context.Context, r *request) (answer, error) {
	span, isPrefix := keySpan(r.name), r.query.Has("recurse") || r.query.Has("keys")
	if err := s.checkName(r.name, isPrefix); err != nil {
		return answer{}, err
	}
	budget.TicketOf(ctx).Copies = listAnswerOverhead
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

// getNames serves the parameter keys: it lists the keys with a prefix, up to the separator, without values.
func (s *Server) getNames(ctx context.Context, r *request) (answer, error) {
	r.separator = cmp.Or(r.query.Get("separator"), r.query.Get("seperator")) // Consul accepts both spellings
	found, err := s.read(ctx, r, kv.Op{Range: &kv.Range{Span: treeSpan(r.name), KeysOnly: true}})
	if err != nil {
		return answer{}, err
	}
	var names []string
	for keys := found.responses[0].KVs; len(keys) > 0; {
		name, isFolder := store.FolderOf(kv.FlatName(keys[0].Key), r.name, r.separator)
		covered := 1
		if isFolder {
			covered = sort.Search(len(keys), func(i int) bool {
				return !strings.HasPrefix(kv.FlatName(keys[i].Key), name)
			})
		}
		names, keys = append(names, name), keys[covered:]
	}
	a := listAnswer(names)
	if len(names) == 0 && r.name != "" {
		a = answer{status: http.StatusNotFound}
	}
	a.index = found.index
	return a, nil
}

// putVerbs maps the query parameter of a PUT to its verb.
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
	if o.Flags, err = r.uintParam("flags"); err != nil {
		return answer{}, err
	}
	return s.executeOne(ctx, r, o)
}

func (s *Server) deleteKeys(ctx context.Context, r *request) (answer, error) {
	if recurse := r.query.Get("recurse"); strings.EqualFold(recurse, "false") || recurse == "0" {
		r.query.Del("recurse") // Consul would delete the tree, which the caller cannot intend
	}
	mode, err := r.oneOf("cas", "recurse")
	if err != nil {
		return answer{}, err
	}
	return s.executeOne(ctx, r, operation{Verb: deleteVerbs[mode], Key: r.name})
}

// deleteVerbs maps the query parameter of a DELETE to its verb.
var deleteVerbs = map[string]verb{"": verbDelete, "cas": verbDeleteCAS, "recurse": verbDeleteTree}

// executeOne executes one operation, with the parameter cas as its Index. The answer is true or false.
func (s *Server) executeOne(ctx context.Context, r *request, o operation) (answer, error) {
	cas, err := r.uintParam("cas")
	o.Index = index(cas)
	if err := cmp.Or(err, s.checkOperation(&o)); err != nil {
		return answer{}, err
	}
	r.auditEntry.Verb, r.auditEntry.Keys = auditVerbs[o.Verb], []auditlog.Key{{Key: o.Key, Prefix: o.isTree()}}
	result, err := s.execute(ctx, r, store.Latest, []operation{o})
	if err != nil {
		return answer{}, err
	}
	if len(result.failures) > 0 && result.failures[0].noSession {
		return answer{}, httpErrorf(http.StatusInternalServerError, "%s", result.failures[0].What)
	}
	return jsonAnswer(len(result.failures) == 0), nil
}
