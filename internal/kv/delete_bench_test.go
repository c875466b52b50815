package kv_test

import (
	"fmt"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

// BenchmarkApplyOfAPrefixDelete reports the time per key of one command that deletes many keys.
func BenchmarkApplyOfAPrefixDelete(b *testing.B) {
	for _, keys := range []int{10_000, 1_000_000} {
		for _, part := range []string{"all", "half"} {
			b.Run(fmt.Sprintf("keys=%d/%s", keys, part), func(b *testing.B) {
				l := newPutWorkload(b, keys)
				full := l.m.View()
				span := kv.Prefix("key/")
				if part == "half" {
					span.Key = fmt.Sprintf("key/%07d", keys/2)
				}
				l.next[0]++
				command := paxos.Command{Session: 1, Sequence: l.next[0] + openSequence, Admitted: l.m.Applied(),
					Body: kv.Encode(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: span}}}})}
				n := 0
				for b.Loop() {
					b.StopTimer()
					if err := l.m.Restore(full); err != nil {
						b.Fatal(err)
					}
					b.StartTimer()
					l.apply(1, command)
					n += keys - l.m.Sizes().Keys
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(n), "ns/key")
			})
		}
	}
}
