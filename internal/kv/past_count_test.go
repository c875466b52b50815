package kv_test

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/test/support/testutil"
)

func TestCountAtARevisionEqualsItsKeys(outer *testing.T) {
	keys := rapid.StringMatching(`[a-c]{1,2}`)
	rapid.Check(outer, func(t *rapid.T) {
		d := newDriver(outer)
		for range rapid.IntRange(1, 60).Draw(t, "commands") {
			switch key := keys.Draw(t, "key"); rapid.IntRange(0, 9).Draw(t, "command") {
			case 0:
				d.mustApply(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Prefix(key)}}}})
			case 1:
				if at := d.m.Revision() / 2; at > d.m.Compacted() {
					d.mustApply(kv.Compact{Revision: at})
				}
			default:
				d.mustApply(singlePut(key, "v"))
			}
		}
		var saved bytes.Buffer
		_, err := d.m.View().WriteTo(&saved)
		loaded, unread := kv.Read(&saved)
		testutil.Must(outer, err, unread)
		span := kv.Prefix(keys.Draw(t, "prefix")[:1])
		for _, v := range []*kv.View{d.m.View(), loaded} {
			for at := max(v.Compacted(), 1); at <= v.Revision(); at++ {
				all, _ := v.Range(kv.Range{Span: span, Revision: at, NoCount: true})
				page, fail := v.Range(kv.Range{Span: span, Revision: at, Limit: 1})
				if fail != nil || page.Count != len(all.KVs) || page.More != (len(all.KVs) > 1) {
					t.Fatalf("at %d: %+v (%v), but there are %d keys", at, page, fail, len(all.KVs))
				}
			}
		}
	})
}
