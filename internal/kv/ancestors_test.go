package kv_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
)

func newTestbedOfVersion(t *testing.T, version paxos.Number) *testbed {
	b := newFilledTestbed(t)
	for b.m.Version() < version {
		b.applyOne(1, raiseCommand(b.m.Version()+1))
	}
	return b
}

func TestAncestorsKeepTheFirstAndTheNewest(t *testing.T) {
	v := newTestbedOfVersion(t, paxos.AncestorsVersion).m.View()
	var line []paxos.ClusterID // newest first
	for n := range byte(20) {
		source, before := paxos.ClusterID{n + 1}, slices.Clone(v.Ancestors())
		next := v.WithAncestors(source).Successor(restoredAt)
		if n%3 == 1 {
			next = v.Recovered(restoredAt, singleAcceptorSet("a1"), []paxos.ClusterID{source})
		}
		if !slices.Equal(v.Ancestors(), before) {
			t.Fatalf("the source's ancestors changed from %v to %v", before, v.Ancestors())
		}
		v, line = roundTrip(t, next), slices.Insert(line, 0, source)
		want := line
		if len(line) > 16 {
			want = append(line[:15:15], paxos.ClusterID{1})
		}
		if !slices.Equal(v.Ancestors(), want) {
			t.Fatalf("the ancestors are %v, want %v", v.Ancestors(), want)
		}
	}
	if got := v.WithAncestors(paxos.ClusterID{}, line[0]).Ancestors(); !slices.Equal(got, v.Ancestors()) {
		t.Errorf("the zero id and a known one changed the ancestors to %v", got)
	}
}

func TestAncestorsAreNotRecordedBelowTheirVersion(t *testing.T) {
	v, source := newTestbedOfVersion(t, paxos.AncestorsVersion-1).m.View(), paxos.ClusterID{1}
	restored := v.WithAncestors(source).Successor(restoredAt)
	if !bytes.Equal(encodeView(t, restored), encodeView(t, v.Successor(restoredAt))) {
		t.Error("the restored state has other bytes")
	}
	recovered := v.Recovered(restoredAt, singleAcceptorSet("a1"), []paxos.ClusterID{source})
	if got := recovered.Ancestors(); got != nil {
		t.Errorf("the recovered state has the ancestors %v", got)
	}
}

// The header of a state without gaps and quotas ends with two empty counts, and the list of ancestors.
func TestAncestorsEndTheHeaderOfAState(t *testing.T) {
	source := paxos.ClusterID{0xa1, 0xa2, 0xa3}
	state := encodeView(t, newTestbedOfVersion(t, paxos.AncestorsVersion).m.View().WithAncestors(source))
	at := bytes.Index(state, append([]byte{0, 0, 1}, source[:]...))
	if at < 0 {
		t.Fatalf("the state lacks the list: %x", state)
	}
	if v, err := kv.ReadHeader(bytes.NewReader(state)); err != nil || len(v.Ancestors()) != 1 {
		t.Fatalf("the header alone does not have the ancestor: %v", err)
	}
	for _, count := range []byte{0, 2} {
		state[at+2] = count
		if _, err := kv.Read(bytes.NewReader(state)); !errors.Is(err, kv.ErrFormat) {
			t.Errorf("a count of %d: %v", count, err)
		}
	}
}
