package paxos_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"

	"paxos/paxos"
)

// The binary forms must not change, because other releases store and send them. testdata/forms.txt
// has a digest of 100 samples of each kind in version 1; forms2.txt adds the fields of version 2, forms4.txt
// those of versions 3 and 4, and each later file those of its version.
func TestBinaryFormsMatchTheGoldenFiles(t *testing.T) {
	compareForms(t, "testdata/forms.txt", every[:len(every)-3], func(seed int) source {
		return firstVersion{newDice(seed)}
	})
	compareForms(t, "testdata/forms2.txt", every[:len(every)-2], func(seed int) source {
		return secondSource{newDice(seed)}
	})
	compareForms(t, "testdata/forms4.txt", every, func(seed int) source { return fourthSource{newDice(seed)} })
	compareForms(t, "testdata/forms5.txt", every, func(seed int) source { return fifthSource{newDice(seed)} })
	compareForms(t, "testdata/forms6.txt", every, func(seed int) source { return newDice(seed) })
}

func compareForms(t *testing.T, file string, messages []paxos.Message, dice func(seed int) source) {
	t.Helper()
	var got strings.Builder
	add := func(name string, form func(source) []byte) {
		h := sha256.New()
		for seed := range 100 {
			h.Write(form(dice(seed)))
		}
		fmt.Fprintf(&got, "%s %x\n", name, h.Sum(nil)[:8])
	}
	for _, like := range messages {
		add(like.Kind().String(), func(l source) []byte { return paxos.AppendEnvelope(nil, filledEnvelope(l, like)) })
	}
	for _, like := range everyRecord {
		_, fifth := dice(0).(fifthSource)
		if _, newest := dice(0).(*paxos.Dice); like.RecordKind() == paxos.HistoryKind && !fifth && !newest {
			continue
		}
		add(fmt.Sprint("record-", like.RecordKind()), func(l source) []byte {
			return paxos.AppendRecord(nil, filled(l, like))
		})
	}
	add("outcome", func(l source) []byte { return paxos.AppendOutcome(nil, filled(l, paxos.Outcome{})) })
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("the forms are\n%sand not\n%s", got.String(), want)
	}
}
