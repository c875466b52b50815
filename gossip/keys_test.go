package gossip

import (
	"encoding/base64"
	"os"
	"strings"
	"testing"

	"github.com/hashicorp/memberlist"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// A key file has one base64 key per line. The first key encrypts, and all keys decrypt. The line "plain" allows
// unencrypted traffic: a node receives it if the line is anywhere in the file, and sends it if the line is first.

func keyLines(keys [][]byte) (text string) {
	for _, key := range keys {
		text += base64.StdEncoding.EncodeToString(key) + "\n"
	}
	return text
}

func TestKeyFileToleratesLineBreaksAndBOM(t *testing.T) {
	a, b := NewKey(), NewKey()
	unpadded := a[:32] + "\n" + b[:32] + "\n"
	for name, c := range map[string]struct{ text, keys, refusal string }{
		"no line end":     {text: strings.TrimSpace(a), keys: a},
		"wrapped":         {text: a[:32] + "\r\n" + a[32:], keys: a},
		"two of 24 bytes": {text: unpadded, keys: unpadded},
		"Windows":         {text: strings.ReplaceAll("\ufeff"+a+"\n \t"+b+"\n", "\n", "\r\n"), keys: a + b},
		"empty":           {text: "\n", refusal: "no key"},
		"only plain":      {text: "plain\n", refusal: "no key"},
		"cut off":         {text: a + "\n" + b[:20], refusal: "line 3: the key has 15 bytes: expected 16, 24 or 32"},
	} {
		set, err := readKeys(writeKeyFile(t, c.text))
		if keyLines(set.keys) != c.keys || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: readKeys() = %v, %v; want other keys, or the error %q", name, set, err, c.refusal)
		}
	}
}

func TestKeysAreReloadedWhenTheirFileChanges(t *testing.T) {
	a, b, c := NewKey(), NewKey(), NewKey()
	path, log := writeKeyFile(t, a), newAsyncLog(&recordingLog{})
	k, err := openKeyring(path, &memberlist.Config{}, log)
	testutil.Must(t, err)
	<-log.lines
	for i, step := range []struct{ text, keys, logged string }{
		{a + b, a + b, "the keys are"},
		{b + a, b + a, "the keys are"},
		{c + a[:21], b + a, "keeping the current keys"},
		{"", b + a, "keeping the current keys"},
		{b + a + c + c, b + a + c, "the keys are"},
		{"", b + a + c, "keeping the current keys"},
		{b + c, b + c, "the keys are"},
		{a, a, "the keys are"},
		{a + "plain", a, "needs a restart"},
	} {
		testutil.Must(t, os.WriteFile(path, []byte(step.text), 0o600))
		k.reload()
		k.reload()
		if got := keyLines(k.ring.GetKeys()); got != step.keys || len(log.lines) != 1 {
			t.Fatalf("step %d: %d lines are logged, and the keys are\n%swant\n%s", i, len(log.lines), got, step.keys)
		}
		if line := (<-log.lines).text; !strings.Contains(line, step.logged) || strings.Contains(line, a[:12]) {
			t.Errorf("step %d logs %q, want %q and no part of a key", i, line, step.logged)
		}
	}
}

func startWithKeys(t *testing.T, id paxos.NodeID, text string) *Gossip {
	t.Helper()
	o := testOptions(id, paxos.ClientRole, "127.0.0.1:6001")
	if text != "" {
		o.KeyFile = writeKeyFile(t, text)
	}
	return startNode(t, o)
}

func TestARunningNodeTakesANewKeyAndRefusesTheOldOne(t *testing.T) {
	t.Parallel()
	old, next := NewKey(), NewKey()
	g := startWithKeys(t, "client1", old)
	testutil.Must(t, os.WriteFile(g.options.KeyFile, []byte(next), 0o600))
	testutil.Until(t, "the new key", func() bool { return keyLines(g.keys.ring.GetKeys()) == next })
	wantNoJoin(t, g, startWithKeys(t, "client2", old))
	_, err := startWithKeys(t, "client3", next).Join([]string{g.Address()})
	testutil.Must(t, err)
}

func TestNodesOneKeyRotationStepApartCommunicate(t *testing.T) {
	a, b := NewKey(), NewKey()
	steps := []string{"", "plain\n" + a, a + "plain\n", a, a + b, b + a, b}
	for i := range len(steps) - 1 {
		behind, ahead := startWithKeys(t, "client1", steps[i]), startWithKeys(t, "client2", steps[i+1])
		if _, err := ahead.Join([]string{behind.Address()}); err != nil {
			t.Errorf("steps %d and %d: %v", i, i+1, err)
		}
		kill(behind)
		kill(ahead)
	}
}
