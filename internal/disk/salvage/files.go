package salvage

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"paxos/internal/disk/packs"
	"paxos/internal/disk/snapshot"
	"paxos/internal/disk/wal"
	"paxos/paxos"
)

// nodeFile matches the names of backups, and of a node's files that hold data, also after they were set aside. Its
// groups are the stem (a slot or an id), three alternatives for the kind of file, and a last suffix.
var nodeFile = regexp.MustCompile(
	`^(?:([0-9a-f-]+)\.(snapshot|root|pack|twin|wal)|(identity)|.*\.(backup))(\.damaged|(?:\.\d+)?\.aside)?$`)

// Files turns backups and the files of data directories into sources, from which a state can be salvaged. It keeps the
// files open until Close, and never writes to them.
type Files struct {
	// Load reads a snapshot or a backup. If its error wraps a *snapshot.DamageError, this package treats the file as
	// damaged, and returns a DamageError.
	Load func(ctx context.Context, name string, file io.ReaderAt) (*Base, error)
	// Checked is called with the size of each value that is verified in a pack.
	Checked func(bytes int)
	// Warn is called for each pack that cannot be opened. Another learner may have its values.
	Warn func(error)
	// HasOwnState is set once a file has the state of a custom state machine (package replica).
	HasOwnState bool

	open  []*file
	packs packs.Salvage
	roots []*savedState
}

// file is an open file of a data directory, or a backup. stem is its name without the suffixes: a slot or an id.
// isAside says that a node has set the file aside, and no longer uses it.
type file struct {
	*os.File
	size     int64
	modified time.Time
	stem     string
	isAside  bool
}

func (f *file) reader() io.Reader { return io.NewSectionReader(f, 0, math.MaxInt64) }

// pattern returns the file's path with * for its stem.
func (f *file) pattern() string {
	return filepath.Join(filepath.Dir(f.Name()), "*"+strings.TrimPrefix(filepath.Base(f.Name()), f.stem))
}

// Close closes the files. A Result may read its values from them, so call Close only when it is no longer used.
func (fileSet *Files) Close() {
	for _, f := range fileSet.open {
		_ = f.Close() // it was only read
	}
}

func (fileSet *Files) openFile(path string) (*file, error) {
	opened, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	f := &file{File: opened}
	fileSet.open = append(fileSet.open, f)
	info, err := opened.Stat()
	if err != nil {
		return nil, err
	}
	f.size, f.modified = info.Size(), info.ModTime()
	return f, nil
}

// NameOf returns the name of the source that is the same file as path, or "".
func (fileSet *Files) NameOf(path string) string {
	named, _ := os.Stat(path) // on an error it is nil, which matches no file
	for _, f := range fileSet.open {
		if info, err := f.Stat(); err == nil && os.SameFile(info, named) {
			return f.Name()
		}
	}
	return ""
}

// Backup returns the source of a backup file. It reads only the file's beginning and end.
func (fileSet *Files) Backup(path string) (*Source, error) {
	f, err := fileSet.openFile(path)
	if err != nil {
		return nil, err
	}
	return fileSet.readState(f), nil
}

// Directory returns the sources in the directory of a node or of a machine, or in a directory of backups.
func (fileSet *Files) Directory(ctx context.Context, dir string) ([]*Source, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var d directory
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if role := paxos.RoleName(entry.Name()); role == paxos.LearnerRole || role == paxos.AcceptorRole {
			inner, err := fileSet.Directory(ctx, path)
			if d.sources = append(d.sources, inner...); err != nil {
				return nil, err
			}
		} else if err := fileSet.add(&d, path); err != nil {
			return nil, err
		}
	}
	journals, err := readJournals(ctx, d.segments, d.bindings)
	return slices.Concat(d.sources, journals), err
}

// directory collects the sources and journal files that were found in one directory.
type directory struct {
	sources  []*Source
	segments []*file
	bindings []wal.Binding // the cluster and disk ids in the identity files
}

// add opens the file at path, and records it by its kind: a pack, a segment of a journal, an identity file, or a saved
// state. It ignores any other file. Only a saved state becomes a source at once.
func (fileSet *Files) add(d *directory, path string) error {
	parts := nodeFile.FindStringSubmatch(filepath.Base(path))
	if parts == nil {
		return nil
	}
	kind := parts[2] + parts[3] + parts[4]
	isPack := "."+kind == snapshot.FileSuffix || "."+kind == snapshot.TwinSuffix
	f, err := fileSet.openFile(path)
	if err != nil && isPack && !errors.Is(err, fs.ErrPermission) {
		fileSet.Warn(err)
		return nil
	} else if err != nil {
		return err
	}
	switch f.stem, f.isAside = parts[1], strings.HasSuffix(path, wal.AsideSuffix); {
	case isPack:
		if fileSet.packs == nil {
			fileSet.packs = packs.Salvage{}
		}
		fileSet.packs[f.stem] = append(fileSet.packs[f.stem], &packs.Loose{File: f})
	case kind == "wal":
		d.segments = append(d.segments, f)
	case kind == "identity":
		d.bindings = append(d.bindings, wal.BindingIn(f))
	default:
		s := fileSet.readState(f)
		if filepath.Base(path) == DivergedBackup {
			s.Offer, s.Base = nil, 0
			s.Unused = "it is the state of a learner that has stopped for good; name the file to use it"
		}
		d.sources = append(d.sources, s)
	}
	return nil
}

// DivergedBackup is the file in which a replica saves its state when it differs from the others. It is used only if the
// operator names it.
const DivergedBackup = "broken.backup"
