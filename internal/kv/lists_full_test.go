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

// A list is a value that is a JSON array. A machine caches the length of a list, but a restored machine must parse
// the list again.
func TestListAppendIsTheSameAfterRestore(t *testing.T) {
	items := []string{"1", ` "a,b]" `, "{}", "[ ]", `{"a":[1,2]}`, nestedJSON(3), nestedJSON(kv.MaxItemDepth),
		nestedJSON(kv.MaxItemDepth + 1), nestedJSON(10_000), "1,2", "", "]"}
	putValues := []string{"[]", " [ ] ", "[1 , [2,3]]", nestedJSON(9_999), nestedJSON(10_000), nestedJSON(10_001), "{}",
		"[,]", "", `["\"],["]`}
	checkWithFewerInputs(t, func(t *rapid.T) {
		random := paxos.Dice(rapid.Uint64().Draw(t, "seed"))
		live, restored := newTestbed(t), newTestbed(t)
		for i := range 30 {
			c := listAppendCommand(i+1, fmt.Sprint("l", random.Below(2)), items[random.Below(len(items))])
			if random.Below(4) == 0 {
				c.Body = kv.Encode(singlePut(fmt.Sprint("l", random.Below(2)), putValues[random.Below(len(putValues))]))
			}
			v, err := kv.Read(bytes.NewReader(restored.encodedState()))
			if err != nil {
				t.Fatal(err)
			}
			if err := restored.m.Restore(v); err != nil {
				t.Fatal(err)
			}
			a, b := live.applyOne(1, c), restored.applyOne(1, c)
			res, err := kv.DecodeResult(a.Result)
			if err != nil || !bytes.Equal(a.Result, b.Result) {
				other, _ := kv.DecodeResult(b.Result)
				t.Fatalf("the live machine returns %+v, the restored one %+v", res, other)
			}
			if len(res.Responses) == 1 && res.Responses[0].Count > 0 {
				mustHaveItems(t, live.m, res.Responses[0])
			}
		}
		if !bytes.Equal(live.encodedState(), restored.encodedState()) {
			t.Fatal("the machines have different states")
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
		t.Fatalf("response = %+v, want no value, More, and the mod revision %d", r, l.Mod)
	}
}
