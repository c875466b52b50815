package cli

import (
	"io"
	"os"
	"time"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/disk/packs"
	"paxos/internal/disk/scratch"
	"paxos/internal/disk/snapshot"
	"paxos/internal/kv"
	"paxos/paxos"
)

const (
	// SpoolAfter is how many bytes of values stay in memory, so that a small store needs no temporary file.
	SpoolAfter = 64 << 20
	// A value below minSpooled bytes takes hardly more memory than its location would.
	minSpooled = 64
)

// Spool keeps the values of a large state in a temporary file, while paxosctl holds the keys in memory. A failed read
// of such a value panics, so a function that reads the values must defer kv.Catch.
type Spool struct {
	Printer *Printer

	bytesInMemory int  // the size of the values that have stayed in memory
	noFile        bool // no file could be created
	file          *os.File
	values        *packs.Loose
	size          int64
	err           error
}

// Spill is a kv.Spill, which is called for each value as a state is loaded. It writes the value to the file and returns
// its location, or returns nil to keep the value in memory.
func (s *Spool) Spill(c *kv.Change) (*kv.Location, error) {
	value := c.Value()
	if s.bytesInMemory < SpoolAfter || len(value) < minSpooled || !s.open() {
		s.bytesInMemory += len(value)
		return nil, nil
	}
	at := s.values.At(s.size, c.Head().Hash)
	n, err := s.file.WriteString(value)
	if s.size += int64(n); err != nil {
		s.err = exit.Errorf(exit.Failure, scratch.Hint+", and repeat the command",
			"TMPDIR needs room for all values: %w", err)
		return nil, s.err
	}
	return at, nil
}

// open creates the file if needed, and reports whether it exists. Failure is not fatal: a container may have no
// writable directory, but enough memory.
func (s *Spool) open() bool {
	if s.file != nil || s.noFile {
		return !s.noFile
	}
	file, err := scratch.Create(0)
	if err == nil {
		s.file, s.values = file, &packs.Loose{File: file}
	}
	if s.noFile = err != nil; s.noFile {
		s.Printer.Inform("all values stay in memory, unless you set TMPDIR to a writable directory: %v", err)
	}
	return !s.noFile
}

// CheckRoom fails if values of this total size need a file, and the temporary directory is too small for it.
func (s *Spool) CheckRoom(size int64) error {
	if size <= SpoolAfter || !s.open() {
		return nil
	}
	if _, err := scratch.Dir(size - SpoolAfter); err != nil {
		return exit.Errorf(exit.Failure, "nothing was changed; "+scratch.Hint, "%w", err)
	}
	return nil
}

// Err returns the error of a failed Spill.
func (s *Spool) Err() error { return s.err }

// Close frees the file's disk space.
func (s *Spool) Close() {
	if s.file != nil {
		_ = s.file.Close() // nothing will read it
	}
}

// WriteState writes a state as a backup. Its values may be in a Spool or in other files.
func WriteState(w io.Writer, h snapshot.Header, state io.WriterTo) error {
	_, err := snapshot.Write(w, h, state)
	return err
}

// Meter counts the bytes that are written to it, and prints their number every SlowAfter, unless the output is JSON.
type Meter struct {
	Bytes int64

	printer     *Printer
	label       string
	lastPrinted time.Time
}

// NewMeter returns a meter whose lines consist of the size and label, such as "12 MB written".
func (pr *Printer) NewMeter(label string) *Meter {
	return &Meter{printer: pr, label: label, lastPrinted: time.Now()}
}

// Add counts n bytes.
func (m *Meter) Add(n int) {
	if m.Bytes += int64(n); time.Since(m.lastPrinted) >= SlowAfter {
		m.lastPrinted = time.Now()
		m.printer.Inform("%s %s", human.Bytes(paxos.Number(m.Bytes)), m.label)
	}
}

func (m *Meter) Write(b []byte) (int, error) {
	m.Add(len(b))
	return len(b), nil
}
