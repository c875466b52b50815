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
func TestEncodingsMatchTheGoldenFiles(t *testing.T) {
	// The last messages of allMessages did not exist in the older versions.
	compareWithGoldenFile(t, "testdata/forms.txt", allMessages[:len(allMessages)-3], func(seed int) source {
		return version1Source{newSeededSource(seed)}
	})
	compareWithGoldenFile(t, "testdata/forms2.txt", allMessages[:len(allMessages)-2], func(seed int) source {
		return version2Source{newSeededSource(seed)}
	})
	compareWithGoldenFile(t, "testdata/forms4.txt", allMessages, func(seed int) source {
		return version4Source{newSeededSource(seed)}
	})
	compareWithGoldenFile(t, "testdata/forms5.txt", allMessages, func(seed int) source {
		return version5Source{newSeededSource(seed)}
	})
	compareWithGoldenFile(t, "testdata/forms6.txt", allMessages, func(seed int) source { return newSeededSource(seed) })
}

func compareWithGoldenFile(t *testing.T, file string, messages []paxos.Message, newSource func(seed int) source) {
	t.Helper()
	var got strings.Builder
	add := func(name string, form func(source) []byte) {
		h := sha256.New()
		for seed := range 100 {
			h.Write(form(newSource(seed)))
		}
		fmt.Fprintf(&got, "%s %x\n", name, h.Sum(nil)[:8])
	}
	for _, prototype := range messages {
		add(prototype.Kind().String(), func(src source) []byte {
			return paxos.AppendEnvelope(nil, randomEnvelope(src, prototype))
		})
	}
	for _, prototype := range allRecords {
		_, isV5 := newSource(0).(version5Source)
		if _, isNewest := newSource(0).(*paxos.Dice); prototype.RecordKind() == paxos.HistoryKind &&
			!isV5 && !isNewest {
			continue
		}
		add(fmt.Sprint("record-", prototype.RecordKind()), func(src source) []byte {
			return paxos.AppendRecord(nil, randomValue(src, prototype))
		})
	}
	add("outcome", func(src source) []byte { return paxos.AppendOutcome(nil, randomValue(src, paxos.Outcome{})) })
	want, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if got.String() != string(want) {
		t.Errorf("got the digests\n%swant\n%s", got.String(), want)
	}
}
