package page

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"paxos/internal/cluster/local"
	"paxos/internal/kv"
	"paxos/internal/page/observe"
	"paxos/paxos"
)

// A label is the page's short description of the value in a vote. It shows the first command that a user sent, and
// counts the further ones in More.
func TestLabelNamesTheFirstCommandOfAUser(t *testing.T) {
	put := func(key, value string) []byte {
		return kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: key, Value: value}}}})
	}
	remove := func(key string) []byte {
		return kv.Encode(kv.Txn{Then: []kv.Op{{Delete: &kv.Delete{Span: kv.Span{Key: key}}}}})
	}
	bundle := kv.AppendBundle(nil, kv.Bundle{{Body: put("a", "1")}, {Body: put("b", "2")}})
	// This transaction may be refused, so its label must not show the put.
	refusable := kv.Txn{Fences: []kv.Fence{{Lock: "l", Token: 1}},
		Then: []kv.Op{{Put: &kv.Put{Key: "k", Value: "never"}}}}
	long := "x" + strings.Repeat("é", labelBytes)
	for _, c := range []struct {
		bodies [][]byte
		want   observe.Label
	}{
		{nil, observe.Label{Verb: "no-op"}},
		{[][]byte{kv.Encode(refusable)}, observe.Label{Verb: "txn"}},
		{[][]byte{remove(local.NewProbeKey())}, observe.Label{Verb: "other"}},
		{[][]byte{remove("paxosctl-mine")}, observe.Label{Verb: "delete", Key: []byte("paxosctl-mine")}},
		{[][]byte{{0xff}}, observe.Label{Verb: "other"}},
		{[][]byte{kv.Encode(kv.Open{}), bundle, put("c", "3")},
			observe.Label{Verb: "put", Key: []byte("a"), Value: []byte("1"), More: 2}},
		{[][]byte{put("k", long)},
			observe.Label{Verb: "put", Key: []byte("k"), Value: []byte(long[:labelBytes-1]), Cut: true}},
	} {
		var vote paxos.Entry
		for _, body := range c.bodies {
			vote.Value.Commands = append(vote.Value.Commands, paxos.Command{Body: body})
		}
		c.want.Ballot = vote.Ballot.String()
		if diff := cmp.Diff(c.want, labelOf(vote), cmpopts.EquateEmpty()); diff != "" {
			t.Error(diff)
		}
	}
}
