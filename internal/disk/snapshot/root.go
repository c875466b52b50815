package snapshot

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash"
	"io"
	"regexp"
	"slices"

	"paxos/internal/base/codec"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// A large state is saved as data files (packs), which a Shelf manages, and a root. The root is a snapshot file whose
// payload is the list of the data files, followed by a body: the rest of the state, as the shelf encodes it. The Keeper
// saves and loads all snapshot files. A root is unusable if it or one of its data files is damaged.

// RootMark begins the payload of a root.
const RootMark = "root\x01"

// fileName matches the names that a root may list. A root can come from another node, so it must not refer to other
// files.
var fileName = regexp.MustCompile(`^[0-9a-f-]{1,64}` + regexp.QuoteMeta(FileSuffix) + `$`)

// rootInfo is what the keeper remembers of a root.
type rootInfo struct {
	files  []File
	digest paxos.Digest // of the header and the body; learners compare it, because their files differ
}

func newRootSum(h Header) hash.Hash {
	sum := sha256.New()
	sum.Write(h.encode())
	return sum
}

// rootPayload writes the payload of a root, and fills in its rootInfo.
type rootPayload struct {
	header Header
	root   Root
	info   *rootInfo
}

func (p rootPayload) WriteTo(w io.Writer) (int64, error) {
	p.info.files = p.root.Files()
	out := rsm.NewRecordWriter(w, RootMark)
	out.Write(codec.PutList(nil, p.info.files, func(b []byte, f File) []byte {
		return codec.PutBytes(codec.PutUint(codec.PutBytes(b, f.Name), uint64(f.Size)), f.Note)
	}))
	list, err := out.Flush()
	if err != nil {
		return list, err
	}
	sum := newRootSum(p.header)
	body, err := p.root.WriteTo(io.MultiWriter(w, sum))
	p.info.digest = paxos.Digest(sum.Sum(nil))
	return list + body, err
}

// ReadFiles reads the beginning of a root's payload. It returns the files, and a reader of the body.
func ReadFiles(payload io.Reader) (files []File, body io.Reader, err error) {
	in, mark := rsm.NewRecordReader(payload), make([]byte, len(RootMark))
	if err := in.ReadFull(mark); err != nil {
		return nil, nil, err
	}
	if string(mark) != RootMark {
		return nil, nil, fmt.Errorf("%w: a root that begins with %q", rsm.ErrFormat, mark)
	}
	err = in.Each(1, func(r *codec.Reader) {
		files = codec.ReadList(r, 3, "files", func(r *codec.Reader) File {
			f := File{r.String("name"), int64(r.Int("size")), bytes.Clone(r.Bytes("note"))}
			if !fileName.MatchString(f.Name) || f.Size > MaxBytes {
				r.Fail("a file that no root can name")
			}
			return f
		})
	})
	return files, in.Rest(), err
}

// readRoot verifies a root's own file, and passes the list of data files and the body to use. It reads the file to its
// end even if use fails, because damage takes precedence over an error from use.
func readRoot(from io.Reader, name string, use func(files []File, body io.Reader) error) (*rootInfo, error) {
	s, err := newChunkReader(from, name, sha256.New())
	if err != nil {
		return nil, err
	}
	sum := newRootSum(s.head)
	files, body, err := ReadFiles(s)
	if err == nil {
		err = use(files, io.TeeReader(body, sum))
	} else {
		body, err = s, &UnknownError{name, err.Error()}
	}
	if _, damage := io.Copy(sum, body); damage != nil {
		return nil, damage
	}
	return &rootInfo{files, paxos.Digest(sum.Sum(nil))}, err
}

// loadFunc has the type of Shelf.Load.
type loadFunc func(files []File, body io.Reader) (Root, error)

// loadRoot reads the root of a slot, with its state.
func loadRoot(from io.Reader, name string, slot paxos.Slot, load loadFunc) (info *rootInfo, root Root, err error) {
	info, err = readRoot(from, name, func(files []File, body io.Reader) (err error) {
		if root, err = load(files, body); errors.As(err, new(*paxos.NewerError)) {
			return &UnknownError{name, err.Error()}
		}
		if err == nil && root.State().Applied() != slot+1 {
			return &DamageError{File: name, Reason: "its state is not that of its slot"}
		}
		return err
	})
	if err != nil && root != nil {
		return nil, nil, cmp.Or(root.Abort(), err)
	}
	return info, root, err
}

// verifyRoot is the part of verifyFile for a root: it checks the root and its data files, and sets w.root. If decode is
// set, it also loads and returns the state, and makes the root the shelf's newest.
func (k *Keeper) verifyRoot(from io.Reader, w *keptFile, decode bool) (_ paxos.State, err error) {
	name := k.path(rootName(w.slot))
	if k.opts.Shelf == nil {
		return nil, &UnknownError{name, "this state machine keeps no packs"}
	}
	if !decode {
		w.root, err = readRoot(from, name, func(files []File, _ io.Reader) error { return k.opts.Shelf.Check(files) })
		return nil, err
	}
	var root Root
	if w.root, root, err = loadRoot(from, name, w.slot, k.opts.Shelf.Load); err != nil {
		return nil, err
	}
	root.Commit()
	return root.State(), nil
}

// undoFirstSave removes the shelf's files if Open has found an ordinary snapshot, but no root and no download from
// another learner. The files then come from an interrupted save of the first root. Each such save would otherwise leave
// a whole state behind, until no further attempt fits.
func (k *Keeper) undoFirstSave() error {
	shelf, ok := k.opts.Shelf.(Importer)
	if !ok || len(k.kept) == 0 || k.kept[0].root != nil || len(k.unusable) > 0 || k.incoming != nil {
		return nil
	}
	return shelf.RemoveStrays()
}

// removeUnusedFiles removes unusable roots, and lets the shelf remove the files that no root names. It removes nothing
// while an unusable root is newer than all intact ones: its files may hold the only copy of a value.
func (k *Keeper) removeUnusedFiles() error {
	last := k.newest()
	if k.opts.Shelf == nil || last == 0 || len(k.unusable) > 0 && slices.Max(k.unusable) > last {
		return nil
	}
	var roots []string
	for _, slot := range k.unusable {
		roots = append(roots, rootName(slot))
	}
	if err := k.remove(roots); err != nil {
		return err
	}
	k.unusable = nil
	var needed []File
	for _, w := range k.kept {
		if w.root != nil {
			needed = append(needed, w.root.files...)
		}
	}
	if i := k.incoming; i != nil && i.files != nil {
		needed = append(needed, i.files.list...)
	}
	return k.opts.Shelf.Tidy(needed)
}
