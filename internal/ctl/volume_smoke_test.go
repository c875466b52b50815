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

// A sandbox (smoke_test.go) runs paxosctl as a real process against a local cluster of its own.

// scaledKeyCount returns long if PAXOS_LONG is set, and otherwise a hundredth of it.
func scaledKeyCount(long int) int {
	if testutil.Long() {
		return long
	}
	return long / 100
}

// writeKeysFile writes keys with values of 256 bytes, as export does.
func (sb *sandbox) writeKeysFile(keys int) (name string) {
	var text bytes.Buffer
	random, value := rand.NewChaCha8([32]byte{}), make([]byte, 192)
	marks := map[int]string{0: `,"first":true`, keys - 1: `,"last":true`}
	for i := range keys {
		_, _ = random.Read(value) // never fails
		fmt.Fprintf(&text, `{"key":"k/%07d","value":%q%s}`+"\n", i, base64.StdEncoding.EncodeToString(value), marks[i])
	}
	name = filepath.Join(sb.dir, "keys.jsonl")
	testutil.Must(sb.t, os.WriteFile(name, text.Bytes(), 0o600))
	return name
}

// runTimed runs a command that must succeed, and prints how long it took.
func (sb *sandbox) runTimed(keys int, args ...string) {
	sb.t.Helper()
	begun := time.Now()
	sb.mustRun(ExitOK, args...)
	sb.t.Logf("%s %s, %d keys: %v", args[0], filepath.Base(args[1]), keys, time.Since(begun).Round(time.Millisecond))
}

// keyDigests returns a digest of each key in the store, with its value, revisions and lease.
func (sb *sandbox) keyDigests() (digests [][sha256.Size]byte) {
	sb.t.Helper()
	for k, err := range sb.connect().GetPrefix(sb.t.Context(), "") {
		encoded, encodeErr := json.Marshal(k)
		testutil.Must(sb.t, err, encodeErr)
		digests = append(digests, sha256.Sum256(encoded))
	}
	return digests
}

func TestBackupRoundTripsManyKeys(t *testing.T) {
	t.Parallel()
	sb, keys := newSandbox(t), scaledKeyCount(1_000_000)
	sb.startCluster()
	sb.mustRun(ExitOK, "import", sb.writeKeysFile(keys))
	want, backup := sb.keyDigests(), filepath.Join(sb.dir, "x.backup")
	sb.runTimed(keys, "backup", backup)
	sb.restartBlank()
	sb.runTimed(keys, "restore", backup)
	got := sb.keyDigests()
	if len(want) != keys || len(got) != keys {
		t.Fatalf("of %d keys %d were stored, and %d came back", keys, len(want), len(got))
	}
	for i := range want {
		if got[i] != want[i] {
			t.Fatalf("key %d differs", i)
		}
	}
}

func TestExportRoundTripsManyKeys(t *testing.T) {
	t.Parallel()
	sb, keys := newSandbox(t), scaledKeyCount(100_000)
	sb.startCluster()
	first := sb.writeKeysFile(keys)
	csv, last := filepath.Join(sb.dir, "keys.csv"), filepath.Join(sb.dir, "last.jsonl")
	sb.runTimed(keys, "import", first)
	sb.runTimed(keys, "export", csv)
	sb.mustRun(ExitOK, "del", "k/", "--prefix")
	sb.runTimed(keys, "import", csv)
	sb.runTimed(keys, "export", last)
	want, err := os.ReadFile(first)
	got, readErr := os.ReadFile(last)
	testutil.Must(t, err, readErr)
	if !bytes.Equal(got, want) {
		t.Errorf("the export (%d bytes) differs from the import (%d bytes)", len(got), len(want))
	}
}
