package catalog

import (
	"context"
	"slices"
	"strings"

	"paxos/internal/kv"
	"paxos/internal/store"
)

// ReadableSpans returns the parts of Span("") that a user's roles may read, sorted and disjoint. It grants nothing: the
// learner checks the rights again at the read.
func (r *Registry) ReadableSpans(ctx context.Context, by store.Caller, fresh store.Freshness) ([]kv.Span, error) {
	user, err := r.Store.Ask(ctx, by, fresh, &store.Query{Kind: store.QueryUser, Name: by.User})
	if err != nil {
		return nil, err
	}
	var spans []kv.Span
	all := Span("")
	for _, name := range user.Names {
		role, err := r.Store.Ask(ctx, by, fresh, &store.Query{Kind: store.QueryRole, Name: name})
		if err != nil {
			return nil, err
		}
		for _, p := range role.Permissions {
			s := kv.Catalog.Span(p.Span)
			if s.Key, s.End = max(s.Key, all.Key), min(s.End, all.End); p.Access&kv.MayRead != 0 && s.Key < s.End {
				spans = append(spans, s)
			}
		}
	}
	return mergeSpans(spans), nil
}

func mergeSpans(spans []kv.Span) (merged []kv.Span) {
	slices.SortFunc(spans, func(a, b kv.Span) int { return strings.Compare(a.Key, b.Key) })
	for _, s := range spans {
		if last := len(merged) - 1; last >= 0 && s.Key <= merged[last].End {
			merged[last].End = max(merged[last].End, s.End)
		} else {
			merged = append(merged, s)
		}
	}
	return merged
}
