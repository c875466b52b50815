package figures

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// Leg is one finished run of a test command. A long test is split into many such runs, whose counts are added up.
type Leg struct {
	Command string            `json:"command"` // as typed, e.g. "go run ./test/cmd/sim -seeds 5000"
	Commit  string            `json:"commit"`  // short hash of HEAD, with "+" if the tree differed
	Date    string            `json:"date"`    // 2006-01-02, UTC
	Seconds float64           `json:"seconds"` // wall time
	Sums    map[string]int64  `json:"sums"`    // counts that add up over legs: "events", "faults", "states"…
	Notes   map[string]string `json:"notes,omitempty"`
}

// File is the content of a file of sums: all legs of one kind of test.
type File struct {
	Test string `json:"test"`
	Legs []Leg  `json:"legs"`
}

// Read reads a file of sums. It returns an empty File if the file does not exist.
func Read(path string) (File, error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return File{}, nil
	}
	if err != nil {
		return File{}, err
	}
	var f File
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&f); err != nil {
		return File{}, fmt.Errorf("%s is not a file of sums: %w", path, err)
	}
	if d.More() {
		return File{}, fmt.Errorf("%s is not a file of sums: data follows its end", path)
	}
	if f.Test == "" {
		return File{}, fmt.Errorf("%s is not a file of sums: it names no test", path)
	}
	for i, leg := range f.Legs {
		if err := leg.check(); err != nil {
			return File{}, fmt.Errorf("%s, leg %d: %w", path, i+1, err)
		}
	}
	return f, nil
}

// check refuses a leg that does not say how it was produced.
func (l Leg) check() error {
	switch {
	case l.Command == "" || l.Commit == "" || l.Date == "":
		return errors.New("a leg needs its command, commit and date")
	case len(l.Sums) == 0:
		return errors.New("a leg needs at least one sum")
	case l.Seconds < 0 || math.IsNaN(l.Seconds) || math.IsInf(l.Seconds, 0):
		return fmt.Errorf("a leg cannot take %v s", l.Seconds)
	}
	for name, n := range l.Sums {
		if name == "" || n < 0 {
			return fmt.Errorf("the sum %q is %d: it needs a name, and must not be negative", name, n)
		}
	}
	return nil
}

// Sums adds up the legs.
func (f File) Sums() map[string]int64 {
	sums := map[string]int64{}
	for _, leg := range f.Legs {
		for name, n := range leg.Sums {
			sums[name] += n
		}
	}
	return sums
}

// Seconds is the wall time of all legs.
func (f File) Seconds() float64 {
	var s float64
	for _, leg := range f.Legs {
		s += leg.Seconds
	}
	return s
}

// Notes merges the notes of all legs. A later leg's note replaces an earlier one with the same key.
func (f File) Notes() map[string]string {
	notes := map[string]string{}
	for _, leg := range f.Legs {
		maps.Copy(notes, leg.Notes)
	}
	return notes
}

// Add adds a leg to a file, and replaces the file atomically. Concurrent commands wait for each other.
func Add(path, test string, leg Leg) (File, error) {
	return updateFile(path, test, leg, func(legs []Leg) []Leg { return append(slices.Clip(legs), leg) })
}

// Replace is like Add, but discards all earlier legs. It is for runs that repeat the same work, so that their counts
// must not be added up.
func Replace(path, test string, leg Leg) (File, error) {
	return updateFile(path, test, leg, func([]Leg) []Leg { return []Leg{leg} })
}

func updateFile(path, test string, leg Leg, update func([]Leg) []Leg) (File, error) {
	if err := leg.check(); err != nil {
		return File{}, err
	}
	if test == "" {
		return File{}, errors.New("sums need the name of their test")
	}
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return File{}, err
	}
	lock, err := os.Open(dir)
	if err != nil {
		return File{}, err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return File{}, fmt.Errorf("lock of %s: %w", dir, err)
	}
	f, err := Read(path)
	if err != nil {
		return File{}, err
	}
	if f.Test != "" && f.Test != test {
		return File{}, fmt.Errorf("%s holds the results of test %q, not of %q: name another file", path, f.Test, test)
	}
	f.Test, f.Legs = test, update(f.Legs)
	return f, f.write(path)
}

func (f File) write(path string) error {
	text, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return err
	}
	return ReplaceFile(path, append(text, '\n'))
}

// ReplaceFile replaces a file's content atomically. It creates the directory if necessary.
func ReplaceFile(path string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	temp, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	defer os.Remove(temp.Name()) // after a success, the file has been renamed
	_, err = temp.Write(text)
	err = errors.Join(err, temp.Chmod(0o644), temp.Sync(), temp.Close())
	if err != nil {
		return err
	}
	return os.Rename(temp.Name(), path)
}
