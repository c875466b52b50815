package rest

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"paxos/internal/store"
	"paxos/kv"
	"paxos/paxos"
	"paxos/test/testutil"
)

// keysOf takes the keys of the changes that a watch tells, until it has all of them.
type keysOf struct{ want, got []string }

var errAll = errors.New("these are all")

func (k *keysOf) Changes(events []kv.Event) error {
	for _, e := range events {
		k.got = append(k.got, e.KV.Key+"="+e.KV.Value)
	}
	if len(k.got) >= len(k.want) {
		return errAll
	}
	return nil
}

func (*keysOf) Progress(kv.Revision) error { return nil }

func (*keysOf) Present(store.Present) error { return nil }

// TestAClientServiceReadsAsALearnerDoes: what a front end without HTTP calls gives the same, whether
// the state is in the same process or at a learner elsewhere.
func TestAClientServiceReadsAsALearnerDoes(t *testing.T) {
	bothWays(t, testAClientServiceReadsAsALearnerDoes)
}

func testAClientServiceReadsAsALearnerDoes(t *testing.T) {
	w := newTestCluster(t)
	s := w.client.server.writes.Store()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	from := kv.Revision(0)
	for i, key := range []string{"t/a", "t/b", "t/c"} {
		done, err := s.Put(ctx, store.Call{Key: "put " + key}, key, []byte{byte('1' + i)})
		testutil.Must(t, err)
		if i == 0 {
			from = done.Revision
		}
	}
	lease, err := s.Lease(ctx, store.Call{}, kv.Grant{TTL: 60000})
	testutil.Must(t, err)
	for name, reads := range map[string]store.Reads{"at the learner": w.learner.server.reader,
		"from the client service": s.Reads} {
		read := store.Read{Timeout: 10 * time.Second}
		got, source, err := reads.Range(ctx, read, kv.Range{Span: kv.Prefix("t/"), Limit: 2})
		if err != nil || len(got.KVs) != 2 || got.KVs[1].Value != "2" || !got.More || got.Count != 3 ||
			source.Learner != "learner1" {
			t.Errorf("%s: Range gave %+v of %+v, %v", name, got, source, err)
		}
		if one, _, err := reads.Range(ctx, read, kv.Range{Span: kv.Span{Key: "t/c"}}); err != nil ||
			len(one.KVs) != 1 || one.KVs[0].Value != "3" {
			t.Errorf("%s: Range of one key gave %+v, %v", name, one, err)
		}
		if l, err := reads.Lease(ctx, read, lease.ID); err != nil || l.TTL != 60000 || l.Remaining == 0 {
			t.Errorf("%s: Lease gave %+v, %v", name, l, err)
		}
		_, err = reads.Lease(ctx, read, 99)
		var e *store.Error
		if !errors.As(err, &e) || e.Code != store.NoLease {
			t.Errorf("%s: a lease that is not there gave %v", name, err)
		}
		if o, err := reads.Outcome(ctx, read, "put t/b", paxos.CommandName{}); err != nil || o.Status != "applied" ||
			o.Revision != from+1 {
			t.Errorf("%s: Outcome gave %+v, %v", name, o, err)
		}
		all := &keysOf{want: []string{"t/a=1", "t/b=2", "t/c=3"}}
		if err := reads.Watch(ctx, read, store.Watch{Span: kv.Prefix("t/"), From: from}, all); !errors.Is(err,
			errAll) || !slices.Equal(all.got, all.want) {
			t.Errorf("%s: Watch told %q, and ended with %v", name, all.got, err)
		}
	}
}
