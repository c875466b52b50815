package backup

import (
	"bytes"
	"errors"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"

	"paxos/internal/ctl/cli"
	"paxos/internal/disk/snapshot"
	"paxos/internal/rsm/custom"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// paddingMachine is a state machine whose snapshot has this many bytes.
type paddingMachine int

func (paddingMachine) Apply([]byte) []byte { return nil }

func (paddingMachine) Restore(io.Reader) error { return nil }

func (p paddingMachine) Snapshot(w io.Writer) error {
	_, err := w.Write(make([]byte, p))
	return err
}

func (p paddingMachine) machine() *custom.Machine {
	m := custom.New(custom.NewGuard(p, custom.GuardOptions{}), custom.Config{})
	_, _ = m.Apply(paxos.Entry{Slot: 1}) // it has no command that could fail
	return m
}

// writeSnapshot writes a learner's file into dir, and returns its path and checksum.
func writeSnapshot(t *testing.T, dir string, state io.WriterTo) (string, uint32) {
	var b bytes.Buffer
	path := filepath.Join(dir, "0000000000000001.snapshot")
	testutil.Must(t, cli.WriteState(&b, snapshot.Header{Slot: 1}, state), os.WriteFile(path, b.Bytes(), 0o600))
	return path, crc32.ChecksumIEEE(b.Bytes())
}

// A partial state is a learner's snapshot without the data of the program's state machine, which keeps its own files.
// It cannot serve as a backup.
func TestPartialCustomStateIsRefused(t *testing.T) {
	m, dir := paddingMachine(1).machine(), t.TempDir()
	for want, state := range map[error]io.WriterTo{nil: m.Freeze(), errPartial: m.FreezePartial()} {
		path, _ := writeSnapshot(t, dir, state)
		for _, source := range []string{path, dir} {
			printer := quietLoader(t, nil).Printer
			for _, cmd := range []*cobra.Command{verifyBackup(printer), showBackup(printer)} {
				cmd.SetContext(t.Context())
				if err := cmd.RunE(cmd, []string{source}); !errors.Is(err, want) {
					t.Errorf("%s %s: %v, want %v", cmd.Name(), source, err, want)
				}
			}
		}
	}
}
