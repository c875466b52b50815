package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"strings"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/keyfile"
	"paxos/internal/ctl/undo"
	"paxos/internal/disk/etcddb"
	"paxos/internal/frontend/consul"
	"paxos/internal/kv"
	"paxos/paxos"
)

// sourceBuilder turns the keys of a file into the source of an undo, under the names that they get in the store.
type sourceBuilder struct {
	*importCmd
	keys     *kv.Importer
	file     undo.File
	prefixes prefixSet
	// highestKey saves a sorted file the search for each key among the earlier ones.
	highestKey string
	// selected and outsidePrefix count the keys that --prefix selects and leaves out.
	selected, outsidePrefix int
}

// All keys of a source count as created at firstRevision, so no annotation is older than its subject. A key's last
// change is its line after that, for the message about a key that comes twice.
const firstRevision = 2

func newSourceBuilder(f *importCmd, spool *cli.Spool) *sourceBuilder {
	s := &sourceBuilder{importCmd: f, keys: kv.NewImporter()}
	s.keys.Spill = spool.Spill
	return s
}

// addInput adds the keys of etcd's snapshot, or of a file in one of the formats of package keyfile.
func (s *sourceBuilder) addInput(ctx context.Context, name string, in io.Reader) error {
	if file, isFile := in.(*os.File); isFile {
		head := make([]byte, etcddb.HeadBytes)
		if n, _ := file.ReadAt(head, 0); etcddb.IsDatabase(head[:n]) { // keyfile.Reader reports a read error
			return s.addSnapshot(ctx, name, file)
		}
	}
	r, err := keyfile.NewReader(cli.Interruptible(ctx, in), s.format.Format)
	if err != nil {
		return importError(err)
	}
	r.Edited = s.edited
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return importError(err)
		}
		if err := s.add(e, 0); err != nil {
			return err
		}
	}
	if columns := r.UnknownColumns(); len(columns) > 0 {
		s.Warn("not imported: %s %q", human.Plural(len(columns), "the column", "the columns"), columns)
	}
	if w := r.Warning(); w != nil {
		s.Warn("warning: %s, so they are taken as text; %s", w.Detail, w.Hint)
	}
	s.file.EtcdRevision = kv.Revision(r.Revision())
	return nil
}

func importError(err error) error {
	if fileErr, ok := errors.AsType[*keyfile.Error](err); ok {
		return exit.Errorf(exit.Usage, fileErr.Hint, "%w; nothing was imported", err)
	}
	return err
}

// add adds an entry, if --prefix selects it, and the annotation that holds its Consul flags.
func (s *sourceBuilder) add(e keyfile.Entry, lease kv.LeaseID) error {
	key, isSelected := s.storedKey(&e)
	if !isSelected {
		s.outsidePrefix++
		return nil
	}
	if s.selected++; e.IsName {
		s.prefixes = s.prefixes.with(kv.FlatName(key))
	}
	if e.Leased && !s.withLeased {
		if !isAnnotation(key) {
			s.file.Leased++
		}
		return nil
	}
	if err := s.put(kv.KeyValue{Key: key, Value: e.Value, Lease: lease}, e.Line); err != nil || e.Flags == 0 {
		return err
	}
	annotation, flags := consul.FlagsAnnotation(key, e.Flags)
	return s.put(kv.KeyValue{Key: annotation, Value: flags}, e.Line)
}

// storedKey returns the key under which an entry is stored, after --to-prefix, and reports whether --prefix selects it.
// If the entry comes from etcd or Consul (IsName), it also escapes the key as the front ends do (kv.FlatKey).
func (f *importCmd) storedKey(e *keyfile.Entry) (key string, isSelected bool) {
	head, rest, isSelected := cutPrefix(e.Key, f.prefix)
	if e.IsName {
		head = ""
		rest, isSelected = strings.CutPrefix(e.Key, f.prefix)
	}
	if key = e.Key; f.toPrefixGiven {
		key = head + f.toPrefix + rest
	}
	if e.IsName {
		key = kv.FlatKey(key)
	}
	return key, isSelected
}

// put adds a key. It refuses a key that no cluster accepts, or that was added before. A snapshot's keys have no line.
func (s *sourceBuilder) put(k kv.KeyValue, line int) error {
	limits := kv.Limits{KeyBytes: 1 << 16, ValueBytes: kv.MaxValue}
	err := limits.Check(paxos.Command{Session: 1, Sequence: 1, Body: kv.EncodePut(k.Key, []byte(k.Value))})
	hint := "delete the line; --prefix imports some of the keys, --to-prefix imports them under other names"
	if k.Key > s.highestKey {
		s.highestKey = k.Key
	} else if earlier := s.keys.Mod(k.Key); earlier != 0 {
		err = fmt.Errorf("the key %.100q is in line %d too", k.Key, earlier-firstRevision)
		hint = "delete one of the lines: the value is ambiguous"
	}
	switch {
	case err != nil && line == 0:
		return exit.Errorf(exit.Usage, hint, "key %.100q: %w; nothing was imported", kv.FlatName(k.Key), err)
	case err != nil:
		return exit.Errorf(exit.Usage, hint, "line %d: %w; nothing was imported", line, err)
	}
	k.Create, k.Mod, k.Version = firstRevision, firstRevision+kv.Revision(line), 1
	return s.keys.Put(k)
}

// finish returns the source. The builder must not be used afterwards.
func (s *sourceBuilder) finish(name string) *undo.Source {
	target := s.prefix
	if s.toPrefixGiven {
		target = s.toPrefix
	}
	if s.file.Prefixes = s.prefixes; target != "" {
		s.file.Prefixes = []string{target}
	}
	if s.noRaise || len(s.prefixes) == 0 {
		s.file.EtcdRevision = 0
	}
	state, _ := s.keys.Finish(math.MaxInt64)
	return &undo.Source{Name: name, State: state, File: &s.file}
}
