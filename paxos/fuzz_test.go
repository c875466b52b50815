package paxos_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"paxos/paxos"
)

// FuzzDecodeEnvelope checks that a decoded envelope encodes to the same bytes, and survives JSON.
func FuzzDecodeEnvelope(f *testing.F) {
	for _, prototype := range allMessages {
		for seed := range 2 {
			f.Add(paxos.AppendEnvelope(nil, randomEnvelope(newSeededSource(int(prototype.Kind())*10+seed), prototype)))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := paxos.DecodeEnvelope(b)
		if err != nil {
			if !errors.Is(err, paxos.ErrFormat) {
				t.Fatalf("an error that is not an ErrFormat: %v", err)
			}
			return
		}
		if again := paxos.AppendEnvelope(nil, e); !bytes.Equal(b, again) {
			t.Fatalf("read  %x\nwrote %x", b, again)
		}
		text, err := paxos.EncodeJSON(e)
		if err != nil {
			t.Fatal(err)
		}
		got, err := paxos.DecodeJSON(e.Message.Kind(), text)
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		if diff := cmp.Diff(e, got); diff != "" {
			t.Fatalf("%s\n%s", diff, text)
		}
	})
}

// FuzzDecodeRecord checks that a decoded record encodes to what was read.
func FuzzDecodeRecord(f *testing.F) {
	for _, prototype := range allRecords {
		for seed := range 3 {
			f.Add(byte(prototype.RecordKind()), paxos.AppendRecord(nil, randomValue(newSeededSource(seed), prototype)))
		}
	}
	const floorWithoutPosition = 3
	floor := paxos.AppendRecord(nil, paxos.FloorRecord{Floor: 7})
	f.Add(byte(floorWithoutPosition), floor[:len(floor)-1])
	f.Fuzz(func(t *testing.T, kind byte, b []byte) {
		rec, err := paxos.DecodeRecord(paxos.RecordKind(kind), b)
		if err != nil {
			if !errors.Is(err, paxos.ErrFormat) && !errors.As(err, new(*paxos.NewerError)) {
				t.Fatalf("neither an ErrFormat nor a NewerError: %v", err)
			}
			return
		}
		if kind == floorWithoutPosition { // it is decoded as the current FloorRecord, at position 0
			kind, b = byte(paxos.FloorKind), append(bytes.Clone(b), 0)
		}
		if rec.RecordKind() != paxos.RecordKind(kind) {
			t.Fatalf("kind %d was read as %d", kind, rec.RecordKind())
		}
		if again := paxos.AppendRecord(nil, rec); !bytes.Equal(b, again) {
			t.Fatalf("read  %x\nwrote %x", b, again)
		}
	})
}

// FuzzDecodeOutcome checks that a decoded outcome encodes to the same bytes. Outcomes are also embedded in results.
func FuzzDecodeOutcome(f *testing.F) {
	for seed := range 4 {
		f.Add(paxos.AppendOutcome(nil, randomValue(newSeededSource(seed), paxos.Outcome{})))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		o, err := paxos.DecodeOutcome(b)
		if err != nil {
			return
		}
		if again := paxos.AppendOutcome(nil, o); !bytes.Equal(b, again) {
			t.Fatalf("read  %x\nwrote %x", b, again)
		}
	})
}

// FuzzDecodeJSON checks that JSON input either gets a readable error or means the same in both forms.
func FuzzDecodeJSON(f *testing.F) {
	for _, prototype := range allMessages {
		text, err := paxos.EncodeJSON(randomEnvelope(newSeededSource(int(prototype.Kind())), prototype))
		if err != nil {
			f.Fatal(err)
		}
		f.Add(byte(prototype.Kind()), text)
	}
	for _, text := range []string{``, `null`, `{}`, `{"first":-1}`, `{"First":"1","first":"2"}`, `{"first":18446744073709551616}`,
		`{"ballot":[]}`, `{"from":"\ud800"}`, "{\"from\":\"\xff\"}", `{}{}`} {
		f.Add(byte(paxos.KindPrepare), []byte(text))
	}
	f.Fuzz(func(t *testing.T, kind byte, text []byte) {
		k := allMessages[int(kind)%len(allMessages)].Kind()
		e, err := paxos.DecodeJSON(k, text)
		if err != nil {
			if leaksGo(err.Error()) {
				t.Fatalf("the error exposes Go internals: %v", err)
			}
			return
		}
		again, err := paxos.EncodeJSON(e)
		if err != nil {
			t.Fatal(err)
		}
		for name, read := range map[string]func() (paxos.Envelope, error){
			"JSON":   func() (paxos.Envelope, error) { return paxos.DecodeJSON(k, again) },
			"binary": func() (paxos.Envelope, error) { return paxos.DecodeEnvelope(paxos.AppendEnvelope(nil, e)) },
		} {
			got, err := read()
			if err != nil {
				t.Fatalf("%s: %v\n%s", name, err, again)
			}
			if diff := cmp.Diff(e, got); diff != "" {
				t.Fatalf("%s: %s\n%s", name, diff, again)
			}
		}
	})
}
