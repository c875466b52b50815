package transfer

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"iter"
	"os"
	"strings"
	"unicode/utf8"

	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/ctl/keyfile"
	"paxos/internal/disk/scratch"
	"paxos/internal/disk/wal"
	"paxos/internal/frontend/consul"
	"paxos/internal/kv"
	"paxos/paxos"
)

// An import writes keys in blocks, one transaction each. These are the limits of a block. A single key may exceed
// blockBytes.
const (
	BlockKeys  = 256
	blockBytes = 128 << 10
)

// block holds keys that are written together, and their checksum.
type block struct {
	entries []keyfile.Entry
	sum     [sha256.Size]byte
}

func newBlock(entries []keyfile.Entry) block {
	hash := sha256.New()
	var b []byte
	for _, e := range entries {
		b = append(binary.AppendUvarint(b[:0], uint64(len(e.Key))), e.Key...)
		b = append(binary.AppendUvarint(b, uint64(len(e.Value))), e.Value...)
		hash.Write(b)
	}
	out := block{entries: entries}
	hash.Sum(out.sum[:0])
	return out
}

// importPlan is the result of the first pass over the file, which checks all keys and writes nothing. sums has a
// checksum for each block, so that the second pass notices a changed file.
type importPlan struct {
	format                   keyfile.Format
	keys, outsidePrefix      int        // keys to import, and keys that --prefix leaves out
	leased                   int        // keys that are left out because of their lease
	origin                   etcdOrigin // only for a file from etcd
	ignoredColumns           []string   // unknown columns of a CSV file
	warning                  *keyfile.Error
	sums                     [][sha256.Size]byte
	longestKey, longestValue keyfile.Entry
	binaryKey                keyfile.Entry // the first key that is not UTF-8, without its value
}

// contentID returns an id that is the same for the same keys and values in the same order.
func (p *importPlan) contentID() string {
	hash := sha256.New()
	for _, sum := range p.sums {
		hash.Write(sum[:])
	}
	return fmt.Sprintf("import-%x", hash.Sum(nil)[:16])
}

// openInput returns the input as a file that can be read twice. The caller must call cleanup.
func (f *importCmd) openInput(ctx context.Context, path string) (file *os.File, cleanup func(), err error) {
	if path != "-" {
		file, info, err := cli.OpenFile(path)
		if err != nil {
			return nil, nil, err
		}
		if info.Mode().IsRegular() {
			return file, func() { _ = file.Close() }, nil
		}
		defer func() { _ = file.Close() }()
		return spool(cli.Interruptible(ctx, file), f.givenFormat)
	}
	if file, ok := f.In.(*os.File); ok {
		at, err := file.Seek(0, io.SeekCurrent)
		if info, statErr := file.Stat(); err == nil && statErr == nil && info.Mode().IsRegular() && at == 0 {
			return file, func() {}, nil
		}
	}
	return spool(cli.Interruptible(ctx, f.In), f.givenFormat)
}

// spool copies a stream to a file. It parses while copying, so that /dev/zero does not fill the disk.
func spool(in io.Reader, format keyfile.Format) (*os.File, func(), error) {
	f, err := scratch.Create(0)
	if err != nil {
		return nil, nil, exit.Errorf(exit.Failure, "name a file, or "+scratch.Hint, "%w", err)
	}
	cleanup := func() { _ = f.Close() }
	keys, err := keyfile.NewReader(io.TeeReader(in, f), format)
	for err == nil {
		_, err = keys.Next()
	}
	if errors.Is(err, io.EOF) {
		return f, cleanup, nil
	}
	cleanup()
	if _, isFileErr := errors.AsType[*keyfile.Error](err); isFileErr {
		return nil, nil, importError(err)
	}
	if wal.NoSpace(err) {
		return nil, nil, exit.Errorf(exit.Failure, "name a file, or "+scratch.Hint, "%w", err)
	}
	return nil, nil, exit.Errorf(exit.Usage, "nothing was changed", "%w", err)
}

// keySource yields the entries of the input, the same ones on each call. It records the input's format, origin and
// warning in the plan.
type keySource func(*importPlan) iter.Seq2[keyfile.Entry, error]

func (f *importCmd) fileSource(file *os.File) keySource {
	return func(p *importPlan) iter.Seq2[keyfile.Entry, error] {
		return func(yield func(keyfile.Entry, error) bool) {
			if err := f.readFile(file, p, yield); err != nil {
				yield(keyfile.Entry{}, importError(err))
			}
		}
	}
}

func (f *importCmd) readFile(file *os.File, p *importPlan, yield func(keyfile.Entry, error) bool) error {
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	r, err := keyfile.NewReader(file, f.givenFormat)
	if err != nil {
		return err
	}
	p.format, p.ignoredColumns = r.Format(), r.UnknownColumns()
	for {
		e, err := r.Next()
		if errors.Is(err, io.EOF) {
			p.warning, p.origin.revision = r.Warning(), r.Revision()
			return nil
		} else if err != nil || !yield(e, nil) {
			return err
		}
	}
}

// entries yields the keys that --prefix selects, renamed by --to-prefix. A key with Consul flags is followed by the
// annotation that holds the flags.
func (f *importCmd) entries(p *importPlan) iter.Seq2[keyfile.Entry, error] {
	return func(yield func(keyfile.Entry, error) bool) {
		for e, err := range f.source(p) {
			var wanted bool
			switch e.Key, wanted = f.storedKey(&e); {
			case err != nil:
				yield(e, err)
				return
			case !wanted:
				p.outsidePrefix++
				continue
			case e.IsName:
				p.origin.add(kv.FlatName(e.Key))
			}
			if e.Leased && e.Lease == 0 && !f.withLeased {
				p.leased++
				continue
			}
			if !yield(e, nil) {
				return
			}
			if e.Flags != 0 {
				if e.Key, e.Value = consul.FlagsAnnotation(e.Key, e.Flags); !yield(e, nil) {
					return
				}
			}
		}
	}
}

// storedKey returns the key under which an entry is stored, after --to-prefix, and reports whether --prefix selects it.
// If the entry comes from etcd or Consul (IsName), it also escapes the key as the front ends do (kv.FlatKey).
func (f *importCmd) storedKey(e *keyfile.Entry) (key string, wanted bool) {
	head, rest, wanted := cutPrefix(e.Key, f.prefix)
	if e.IsName {
		head = ""
		rest, wanted = strings.CutPrefix(e.Key, f.prefix)
	}
	if key = e.Key; f.toPrefixGiven {
		key = head + f.toPrefix + rest
	}
	if e.IsName {
		key = kv.FlatKey(key)
	}
	return key, wanted
}

// blocks groups the entries into blocks. The annotations come last.
func (f *importCmd) blocks(p *importPlan) iter.Seq2[block, error] {
	return func(yield func(block, error) bool) {
		var entries []keyfile.Entry
		size := 0
		for e, err := range annotationsLast(f.entries(p)) {
			if err != nil {
				yield(block{}, err)
				return
			}
			entrySize := len(e.Key) + len(e.Value)
			if len(entries) == BlockKeys || len(entries) > 0 && size+entrySize > blockBytes {
				if !yield(newBlock(entries), nil) {
					return
				}
				entries, size = nil, 0
			}
			entries, size = append(entries, e), size+entrySize
		}
		if len(entries) > 0 {
			yield(newBlock(entries), nil)
		}
	}
}

func importError(err error) error {
	if fileErr, ok := errors.AsType[*keyfile.Error](err); ok {
		return exit.Errorf(exit.Usage, fileErr.Hint, "%w; nothing was imported", err)
	}
	return err
}

// plan checks the whole file for invalid and duplicate keys. If the keys are sorted, that needs no memory. Otherwise
// plan makes a second pass, which keeps a hash of each key.
func (f *importCmd) plan(format keyfile.Format) (*importPlan, error) {
	p, err := f.planWith(format, nil)
	if errors.Is(err, errUnsorted) {
		p, err = f.planWith(format, map[uint64]int{})
	}
	return p, err
}

var errUnsorted = errors.New("the keys are in no order")

// planWith makes one pass over the file. If seen is nil, it returns errUnsorted unless the keys ascend. Otherwise it
// records the line of each key in seen, by the key's hash.
func (f *importCmd) planWith(format keyfile.Format, seen map[uint64]int) (*importPlan, error) {
	p := &importPlan{format: format}
	seed, last := maphash.MakeSeed(), ""
	for b, err := range f.blocks(p) {
		if err != nil {
			return nil, err
		}
		for _, e := range b.entries {
			if seen == nil && e.Key <= last && p.keys > 0 {
				return nil, errUnsorted
			}
			if seen != nil {
				hash := maphash.String(seed, e.Key)
				if line, twice := seen[hash]; twice {
					return nil, exit.Errorf(exit.Usage, "delete one of the lines: the value is ambiguous",
						"line %d: the key %.100q is in line %d too; nothing was imported", e.Line, e.Key, line)
				}
				seen[hash] = e.Line
			}
			if err := checkImportable(e); err != nil {
				return nil, err
			}
			if len(e.Key) > len(p.longestKey.Key) {
				p.longestKey = keyfile.Entry{Key: e.Key, Line: e.Line}
			}
			if len(e.Value) > len(p.longestValue.Value) {
				p.longestValue = e
			}
			if p.binaryKey.Key == "" && !utf8.ValidString(e.Key) {
				p.binaryKey = keyfile.Entry{Key: e.Key, Line: e.Line}
			}
			last, p.keys = e.Key, p.keys+1
		}
		p.sums = append(p.sums, b.sum)
	}
	return p, nil
}

// checkImportable rejects a key that no cluster accepts.
func checkImportable(e keyfile.Entry) error {
	limits := kv.Limits{KeyBytes: 1 << 16, ValueBytes: kv.MaxValue}
	if err := limits.Check(paxos.Command{Session: 1, Sequence: 1,
		Body: kv.EncodePut(e.Key, []byte(e.Value))}); err != nil {
		return lineError(e, err)
	}
	return nil
}

func lineError(e keyfile.Entry, err error) error {
	place := fmt.Sprintf("line %d", e.Line)
	if e.Line == 0 { // a snapshot has no lines
		place = fmt.Sprintf("key %.100q", kv.FlatName(e.Key))
	}
	return (&exit.Error{Code: exit.Usage,
		Hint: "delete the line; --prefix imports some of the keys, --to-prefix imports them under other names",
		Err:  fmt.Errorf("%s: %s; nothing was imported", place, cli.Sentence(err))}).Because(err)
}
