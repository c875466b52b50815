//go:build release

package ctl

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

// volume returns a test's number of keys: long with PAXOS_LONG, otherwise a hundredth of it.
func volume(long int) int {
	if testutil.Long() {
		return long
	}
	return long / 100
}

// keysFile writes keys with values of 256 bytes, as export does.
func (m *machine) keysFile(keys int) (name string) {
	var text bytes.Buffer
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 192)
	marks := map[int]string{0: `,"first":true`, keys - 1: `,"last":true`}
	for i := range keys {
		_, _ = random.Read(value) // never fails
		fmt.Fprintf(&text, `{"key":"k/%07d","value":%q%s}`+"\n", i, base64.StdEncoding.EncodeToString(value), marks[i])
	}
	name = filepath.Join(m.dir, "keys.jsonl")
	testutil.Must(m.t, os.WriteFile(name, text.Bytes(), 0o600))
	return name
}

// timed runs a command that must succeed, and prints how long it took.
func (m *machine) timed(keys int, args ...string) {
	m.t.Helper()
	begun := time.Now()
	m.must(ExitOK, args...)
	m.t.Logf("%s %s, %d keys: %v", args[0], filepath.Base(args[1]), keys, time.Since(begun).Round(time.Millisecond))
}

// keyDigests returns a digest of each key in the store, with its value, revisions and lease.
func (m *machine) keyDigests() (digests [][sha256.Size]byte) {
	m.t.Helper()
	for k, err := range m.connect().GetPrefix(m.t.Context(), "") {
		encoded, unfit := json.Marshal(k)
		testutil.Must(m.t, err, unfit)
		digests = append(digests, sha256.Sum256(encoded))
	}
	return digests
}

func TestManyKeysComeBackFromABackup(t *testing.T) {
	t.Parallel()
	m, keys := newMachine(t), volume(1_000_000)
	m.up()
	m.must(ExitOK, "import", m.keysFile(keys))
	want, backup := m.keyDigests(), filepath.Join(m.dir, "x.backup")
	m.timed(keys, "backup", backup)
	m.blank()
	m.timed(keys, "restore", backup)
	got := m.keyDigests()
	if len(want) != keys || len(got) != keys {
		t.Fatalf("of %d keys %d were stored, and %d came back", keys, len(want), len(got))
	}
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("key %d differs", i)
		}
	}
}

func TestManyKeysComeBackFromExports(t *testing.T) {
	t.Parallel()
	m, keys := newMachine(t), volume(100_000)
	m.up()
	first := m.keysFile(keys)
	csv, last := filepath.Join(m.dir, "keys.csv"), filepath.Join(m.dir, "last.jsonl")
	m.timed(keys, "import", first)
	m.timed(keys, "export", csv)
	m.must(ExitOK, "del", "k/", "--prefix")
	m.timed(keys, "import", csv)
	m.timed(keys, "export", last)
	want, err := os.ReadFile(first)
	got, unread := os.ReadFile(last)
	testutil.Must(t, err, unread)
	if !bytes.Equal(got, want) {
		t.Errorf("%d bytes were imported, and %d others exported", len(want), len(got))
	}
}
