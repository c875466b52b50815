package store

import (
	"reflect"
	"strings"
	"testing"

	"paxos/internal/kv"
)

func TestNewRequestValidatesAPutLikeCheck(t *testing.T) {
	limits := kv.Limits{KeyBytes: 64, ValueBytes: 100, Operations: 1}
	x := func(n int) string { return strings.Repeat("x", n) }
	var commands []any
	for _, key := range []string{"", "k", "\xff", x(64), x(65), "locks/a", "elections/a"} {
		for _, size := range []int{0, 100, 101, 150, 151} {
			for flags := range 16 {
				put := &kv.Put{Key: key, Value: x(size), Lease: kv.LeaseID(flags & 1), KeepValue: flags&2 != 0,
					KeepLease: flags&4 != 0, Prev: flags&8 != 0}
				txn := kv.Txn{Then: []kv.Op{{Put: put}}}
				commands = append(commands, txn, kv.Flat{Txn: txn}, kv.Txn{Then: txn.Then, Fences: []kv.Fence{{}}})
			}
		}
	}
	wantSameAsCheck := func(call Call, command any, limits kv.Limits) {
		got, err := newRequest(call, command, limits)
		want, wantErr := check(call, kv.Encode(command), limits)
		if !reflect.DeepEqual(got, want) || !reflect.DeepEqual(err, wantErr) {
			t.Fatalf("%.200q: got bundles %t, %v; want %t, %v", kv.Encode(command), got.mayBundle, err, want.mayBundle,
				wantErr)
		}
	}
	for _, command := range commands {
		wantSameAsCheck(Call{Caller: Caller{Address: "a"}}, command, limits)
		wantSameAsCheck(Call{Key: "\xff"}, command, limits)
	}
	// The value is within its limit, but the whole body is not.
	limits.ValueBytes = 2 << 20
	wantSameAsCheck(Call{}, kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k", Value: x(3 << 20)}}}}}, limits)
}

func TestNewRequestDoesNotParseAValidPut(t *testing.T) {
	var command any = kv.Flat{Txn: kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "key", Value: "value", Prev: true}}}}}
	limits := kv.Limits{KeyBytes: 64, ValueBytes: 100}
	encoding := testing.AllocsPerRun(1000, func() { kv.Encode(command) })
	if got := testing.AllocsPerRun(1000, func() { _, _ = newRequest(Call{}, command, limits) }); got > encoding {
		t.Errorf("%v allocations, but encoding needs only %v", got, encoding)
	}
}
