package consul

import (
	"context"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
)

// When a Consul session expires, nobody may take its locks for a while: that is the lock delay. Each locked key has two
// annotations (hidden keys with extra data) for this. The kv.Lasting annotation names the holder, and has the session's
// lease while the session lives. The kv.Leased annotation is the guard: it blocks other sessions, and its lease ends
// later by the lock delay. So a lock delay is running where a key has a guard, but no live holder.
//
// A draft is a transaction that is being prepared in memory. A tree is all keys with one prefix.

// findDelays finds the lock delays that are running in the trees that a draft deletes. Their guards must survive the
// deletion, because the former holder may still be working. findDelays adds conditions to d.delays. The span of each
// holds only such guards, and the condition fails if a lock is acquired in that span meanwhile.
func (s *Server) findDelays(ctx context.Context, r *request, d *draft) error {
	for _, prefix := range d.deletedPrefixes {
		guards, holders := kv.Leased.Span(treeSpan(prefix)), kv.Lasting.Span(treeSpan(prefix))
		read, err := s.Store.Txn(ctx, r.caller, store.Latest, kv.Txn{
			If:   []kv.Compare{{Span: guards, Target: kv.TargetVersion, Relation: kv.Greater}}, // if there is a guard
			Then: []kv.Op{rangeOp(guards), {Range: &kv.Range{Span: holders, KeysOnly: true}}},
		})
		if err != nil && serve.CodeOf(err) != kv.FailDenied { // deleting a tree needs only the right to write
			return err
		} else if !read.Succeeded {
			continue
		}
		for _, span := range delaySpans(read.Responses[0].KVs, read.Responses[1].KVs) {
			d.delays = append(d.delays,
				kv.Compare{Span: span, Target: kv.TargetMod, Relation: kv.Less, Number: uint64(read.Revision) + 1})
		}
	}
	return nil
}

// delaySpans returns a span for each run of consecutive guards whose keys are not held by a live session. annotations
// are the kv.Lasting annotations of those keys; one that has a lease names a live holder.
func delaySpans(guards, annotations []kv.KeyValue) (spans []kv.Span) {
	held := map[string]bool{}
	for _, a := range annotations {
		if _, subject, _ := kv.AnnotationOf(a.Key); a.Lease != 0 {
			held[kv.Leased.Key(subject)] = true
		}
	}
	for i, guard := range guards {
		if held[guard.Key] {
			continue
		}
		if i == 0 || held[guards[i-1].Key] {
			spans = append(spans, kv.Span{Key: guard.Key})
		}
		spans[len(spans)-1].End = guard.Key + "\x00"
	}
	return spans
}

// deleteGuards returns the operations that delete the guards in rest, a span within one tree. They skip the spans in
// d.delays, whose lock delays are running.
func (d *draft) deleteGuards(rest kv.Span) (list []kv.Op) {
	for _, delay := range d.delays {
		if delay.Span.End <= rest.Key || delay.Span.Key >= rest.End {
			continue
		}
		if rest.Key < delay.Span.Key {
			list = append(list, deleteOp(kv.Span{Key: rest.Key, End: delay.Span.Key}))
		}
		rest.Key = delay.Span.End
	}
	if rest.Key < rest.End {
		list = append(list, deleteOp(rest))
	}
	return list
}
