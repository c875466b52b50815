//go:build full

package kv_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/paxos"
)

// A machine caches the length of a list, but a restored machine must parse the list again.
func TestListAppendIsTheSameAfterRestore(t *testing.T) {
	items := []string{"1", ` "a,b]" `, "{}", "[ ]", `{"a":[1,2]}`, deep(3), deep(kv.MaxItemDepth), deep(kv.MaxItemDepth + 1), deep(10_000), "1,2", "", "]"}
	byHand := []string{"[]", " [ ] ", "[1 , [2,3]]", deep(9_999), deep(10_000), deep(10_001), "{}", "[,]", "", `["\"],["]`}
	checkBriefly(t, func(t *rapid.T) {
		dice := paxos.Dice(rapid.Uint64().Draw(t, "seed"))
		live, twin := newTestbed(t), newTestbed(t)
		for i := range 30 {
			c := appending(i+1, fmt.Sprint("l", dice.Below(2)), items[dice.Below(len(items))])
			if dice.Below(4) == 0 {
				c.Body = kv.Encode(putOne(fmt.Sprint("l", dice.Below(2)), byHand[dice.Below(len(byHand))]))
			}
			v, err := kv.Read(bytes.NewReader(twin.state()))
			if err != nil {
				t.Fatal(err)
			}
			if err := twin.m.Restore(v); err != nil {
				t.Fatal(err)
			}
			a, b := live.one(1, c), twin.one(1, c)
			res, err := kv.DecodeResult(a.Result)
			if err != nil || !bytes.Equal(a.Result, b.Result) {
				other, _ := kv.DecodeResult(b.Result)
				t.Fatalf("one answers %+v, its twin %+v", res, other)
			}
			if len(res.Responses) == 1 && res.Responses[0].Count > 0 {
				mustHaveItems(t, live.m, res.Responses[0])
			}
		}
		if !bytes.Equal(live.state(), twin.state()) {
			t.Fatal("they hold other states")
		}
	})
}

func mustHaveItems(t *rapid.T, m *kv.Machine, r kv.Response) {
	var list []json.RawMessage
	l, _ := m.Get(r.KVs[0].Key)
	if err := json.Unmarshal([]byte(l.Value), &list); err != nil || len(list) != r.Count {
		t.Fatalf("the answer says %d items, there are %d (%v)", r.Count, len(list), err)
	}
	if r.KVs[0].Value != "" || !r.More || r.KVs[0].Mod != l.Mod {
		t.Fatalf("%+v of %d", r, l.Mod)
	}
}
