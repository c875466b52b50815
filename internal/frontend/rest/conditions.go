package rest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/internal/store"
	"paxos/internal/store/storeio"
)

// parseConditions parses the headers that make a write of a key conditional: If-Fence, If-Match and If-None-Match.
func (s *storeWriter) parseConditions(c *gin.Context, key string) (o store.Conditions, err error) {
	if o.Fences, err = parseFences(c); err != nil {
		return o, httpio.BadRequest(err, storeio.TagHint)
	}
	for _, header := range []string{"If-Match", "If-None-Match"} {
		list, err := s.matchConditions(c, key, header)
		if err != nil {
			return o, httpio.BadRequest(err, storeio.TagHint)
		}
		o.If = append(o.If, list...)
	}
	return o, nil
}

// parseFences parses the header If-Fence. A fence is the condition that a lock is held with a given token. Each entry
// is NAME:TOKEN, with the lock's name percent-encoded.
func parseFences(c *gin.Context) (list []kv.Fence, err error) {
	for _, line := range c.Request.Header.Values(api.HeaderFence) {
		for text := range strings.SplitSeq(line, ",") {
			text = strings.TrimSpace(text)
			i := strings.LastIndexByte(text, ':')
			if i < 1 {
				return nil, fmt.Errorf("header %s: %.80q is not a lock's name, a colon and a token", api.HeaderFence,
					text)
			}
			name, err := storeio.PathText(text[:i], "lock's name")
			if err == nil {
				err = checkLockName(name)
			}
			if err != nil {
				return nil, fmt.Errorf("header %s: %w", api.HeaderFence, err)
			}
			token, err := strconv.ParseUint(text[i+1:], 10, 64)
			if err != nil || token == 0 {
				return nil, fmt.Errorf("header %s: %.40q is not a token", api.HeaderFence, text[i+1:])
			}
			list = append(list, kv.Fence{Lock: name, Token: kv.Revision(token)})
		}
	}
	return list, nil
}

func checkLockName(name string) error {
	if len(name) > kv.MaxNameBytes {
		return kv.Oversize("a lock's name has at most %d bytes, and not %d", kv.MaxNameBytes, len(name))
	}
	return nil
}

// matchConditions converts the header If-Match or If-None-Match of a write into conditions on the key's revision. It
// does not matter whether an ETag came from the key's raw or JSON representation.
func (s *storeWriter) matchConditions(c *gin.Context, key, header string) ([]kv.Compare, error) {
	list, isWildcard, err := storeio.Tags(c, header)
	if err != nil || len(c.Request.Header.Values(header)) == 0 {
		return nil, err
	}
	isNot := header == "If-None-Match"
	compare := func(r kv.Relation, revision kv.Revision) kv.Compare {
		return kv.Compare{Span: kv.Span{Key: key}, Target: kv.TargetMod, Relation: r, Number: uint64(revision)}
	}
	var revisions []kv.Revision
	for _, t := range list {
		revisions = append(revisions, t.Revision)
	}
	slices.Sort(revisions)
	revisions = slices.Compact(revisions)
	switch {
	case isWildcard && isNot:
		return []kv.Compare{compare(kv.Equal, 0)}, nil // the key must not exist
	case isWildcard:
		return []kv.Compare{compare(kv.NotEqual, 0)}, nil
	case isNot:
		var all []kv.Compare
		for _, r := range revisions {
			all = append(all, compare(kv.NotEqual, r))
		}
		return all, nil
	case len(revisions) == 0:
		return []kv.Compare{compare(kv.Less, 0)}, nil // never true
	case len(revisions) > 1:
		return []kv.Compare{compare(kv.Equal, s.pickRevision(c, key, revisions))}, nil
	}
	return []kv.Compare{compare(kv.Equal, revisions[0])}, nil
}

// pickRevision returns the key's current revision if that is among the sorted revisions, and otherwise the last of
// them. A transaction cannot test for one of several revisions. Choosing beforehand is safe, because a key never
// returns to an earlier revision.
func (s *storeWriter) pickRevision(c *gin.Context, key string, revisions []kv.Revision) kv.Revision {
	last := revisions[len(revisions)-1]
	call, err := s.ParseCall(c)
	if err != nil {
		return last // the write reports this error
	}
	if now := s.store.CurrentRevision(c.Request.Context(), call, key); slices.Contains(revisions, now) {
		return now
	}
	return last
}
