package kv_test

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"paxos/internal/kv"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// kv.Raise increases the cluster version. paxos.Reads is the newest version that this program can read. An encoded
// state begins with "kv" and the number of its format. In format 4, the byte at index 4 is the cluster version.

func raiseCommand(version paxos.Number) paxos.Command {
	return paxos.Command{Body: kv.Encode(kv.Raise{Version: version})}
}

func TestVersionRisesByOneOrStays(t *testing.T) {
	b := newFilledTestbed(t)
	for _, c := range []struct{ to, want paxos.Number }{{0, 1}, {1, 1}, {2, 2}, {2, 2}, {1, 2}} {
		b.applyOne(1, raiseCommand(c.to))
		if got := b.m.Version(); got != c.want {
			t.Errorf("raised to %d: the version is %d, not %d", c.to, got, c.want)
		}
	}
}

func TestRaiseIfEmptyNeedsEmptyStore(t *testing.T) {
	ifEmpty := paxos.Command{Body: kv.Encode(kv.Raise{Version: 2, IfEmpty: true})}
	b := newFilledTestbed(t)
	b.applyOne(1, ifEmpty)
	empty := newTestbed(t)
	empty.applyOne(1, ifEmpty)
	if b.m.Version() != 1 || empty.m.Version() != 2 {
		t.Errorf("with keys: version %d; without: %d", b.m.Version(), empty.m.Version())
	}
}

// Releases without cluster versions can read a state until the version is raised, but not afterwards.
func TestSnapshotFormatChangesOnlyWithVersion(t *testing.T) {
	b := newFilledTestbed(t)
	if !bytes.HasPrefix(b.encodedState(), []byte("kv\x03")) {
		t.Errorf("before the raise, the state begins with %q, want format 3", b.encodedState()[:3])
	}
	before := b.m.View()
	b.applyOne(1, raiseCommand(2))
	state := b.encodedState()
	if !bytes.HasPrefix(state, []byte("kv\x04")) || state[4] != 2 {
		t.Errorf("after the raise, the state begins with %q, want format 4 and version 2", state[:5])
	}
	read, err := kv.Read(bytes.NewReader(state))
	testutil.Must(t, err)
	if read.Version() != 2 || before.Version() != 1 {
		t.Errorf("version of the read state = %d, of the earlier view = %d; want 2 and 1",
			read.Version(), before.Version())
	}
	m := kv.New()
	testutil.Must(t, m.Restore(read))
	if m.Version() != 2 {
		t.Errorf("version after Restore = %d, want 2", m.Version())
	}
	var again bytes.Buffer
	_, err = m.View().WriteTo(&again)
	testutil.Must(t, err)
	if !bytes.Equal(again.Bytes(), state) {
		t.Error("the restored state is written in another way")
	}
}

func TestNewerStateIsNotReportedAsDamage(t *testing.T) {
	b := newFilledTestbed(t)
	b.applyOne(1, raiseCommand(2))
	state := bytes.Clone(b.encodedState())
	state[4] = byte(paxos.Reads + 1)
	newerFormat := append([]byte("kv\x06"), state[3:]...)
	for name, c := range map[string]struct {
		state []byte
		says  string
	}{"version": {state, fmt.Sprintf("use release %d or a later one", paxos.Reads+1)},
		"format": {newerFormat, "use the release that wrote it"}} {
		_, err := kv.Read(bytes.NewReader(c.state))
		if !errors.As(err, new(*paxos.NewerError)) || !strings.Contains(err.Error(), c.says) {
			t.Errorf("newer %s: Read = %v, want a NewerError with %q", name, err, c.says)
		}
	}
	state[4] = 1
	if _, err := kv.Read(bytes.NewReader(state)); !errors.Is(err, kv.ErrFormat) {
		t.Errorf("Read of version 1 in format 4 = %v, want ErrFormat", err)
	}
	before := b.encodedState()
	_, err := b.m.Apply(paxos.Entry{Slot: b.m.Applied(),
		Value: paxos.Value{Commands: []paxos.Command{appendCommand(1, 1000, "x"), raiseCommand(paxos.Reads + 1)}}})
	if !errors.As(err, new(*paxos.NewerError)) || !bytes.Equal(b.encodedState(), before) {
		t.Errorf("raise to an unknown version = %v, want a NewerError and an unchanged state", err)
	}
}

func TestCounterAgreesAcrossFormats(t *testing.T) {
	b := newFilledTestbed(t)
	count := func() kv.Contents {
		t.Helper()
		var c kv.Counter
		_, err := c.Write(b.encodedState())
		testutil.Must(t, err)
		contents, err := c.Contents()
		testutil.Must(t, err)
		return contents
	}
	before := count()
	b.applyOne(1, raiseCommand(2))
	after := count()
	if after.Slot != before.Slot+1 {
		t.Errorf("Slot = %d, want one more than %d", after.Slot, before.Slot)
	}
	after.Slot = before.Slot
	if after != before {
		t.Errorf("Contents = %+v, want %+v as before the raise", after, before)
	}
}
