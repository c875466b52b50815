package paxos_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	"paxos/paxos"
)

// TestTheBinaryFormsAreThoseOnRecord: other versions wrote them to disks and send
// them. testdata/forms.txt has a digest of 100 of each kind as version 1 has them,
// forms2.txt with what version 2 added.
func TestTheBinaryFormsAreThoseOnRecord(t *testing.T) {
	compareForms(t, "testdata/forms.txt", every[:len(every)-1], func(seed int) luck {
		return firstVersion{newDice(seed)}
	})
	compareForms(t, "testdata/forms2.txt", every, func(seed int) luck { return newDice(seed) })
}

func compareForms(t *testing.T, file string, messages []paxos.Message, dice func(seed int) luck) {
	t.Helper()
	var got strings.Builder
	add := func(name string, form func(luck) []byte) {
		h := sha256.New()
		for seed := range 100 {
			h.Write(form(dice(seed)))
		}
		fmt.Fprintf(&got, "%s %x\n", name, h.Sum(nil)[:8])
	}
	for _, like := range messages {
		add(like.Kind().String(), func(l luck) []byte { return paxos.AppendEnvelope(nil, filledEnvelope(l, like)) })
	}
	for _, like := range everyRecord {
		add(fmt.Sprint("record-", like.RecordKind()), func(l luck) []byte {
			return paxos.AppendRecord(nil, filled(l, like))
		})
	}
	add("outcome", func(l luck) []byte { return paxos.AppendOutcome(nil, filled(l, paxos.Outcome{})) })
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("the forms are\n%sand not\n%s", got.String(), want)
	}
}
