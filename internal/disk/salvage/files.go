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

// nodeFile matches the names of backups, and of a node's files that hold data, also after they were set aside.
var nodeFile = regexp.MustCompile(
	`^(?:([0-9a-f-]+)\.(snapshot|root|pack|twin|wal)|(identity)|.*\.(backup))(\.damaged|(?:\.\d+)?\.aside)?$`)

// Files reads the sources that are files, and keeps them open until Close. It never writes to them.
type Files struct {
	// Load reads a snapshot or a backup. Its error is a DamageError if it wraps a *snapshot.DamageError.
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
func (all *Files) Close() {
	for _, f := range all.open {
		_ = f.Close() // it was only read
	}
}

func (all *Files) openFile(path string) (*file, error) {
	opened, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	f := &file{File: opened}
	all.open = append(all.open, f)
	info, err := opened.Stat()
	if err != nil {
		return nil, err
	}
	f.size, f.modified = info.Size(), info.ModTime()
	return f, nil
}

// NameOf returns the name of the source that is the same file as path, or "".
func (all *Files) NameOf(path string) string {
	named, _ := os.Stat(path) // on an error it is nil, which matches no file
	for _, f := range all.open {
		if info, err := f.Stat(); err == nil && os.SameFile(info, named) {
			return f.Name()
		}
	}
	return ""
}

// Backup returns the source of a backup file. It reads only the file's beginning and end.
func (all *Files) Backup(path string) (*Source, error) {
	f, err := all.openFile(path)
	if err != nil {
		return nil, err
	}
	return all.readState(f), nil
}

// Directory returns the sources in the directory of a node or of a machine, or in a directory of backups.
func (all *Files) Directory(ctx context.Context, dir string) ([]*Source, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var d directory
	for _, entry := range entries {
		path := filepath.Join(dir, entry.Name())
		if role := paxos.RoleName(entry.Name()); role == paxos.LearnerRole || role == paxos.AcceptorRole {
			inner, err := all.Directory(ctx, path)
			if d.sources = append(d.sources, inner...); err != nil {
				return nil, err
			}
		} else if err := all.add(&d, path); err != nil {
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

func (all *Files) add(d *directory, path string) error {
	parts := nodeFile.FindStringSubmatch(filepath.Base(path))
	if parts == nil {
		return nil
	}
	kind := parts[2] + parts[3] + parts[4]
	isPack := "."+kind == snapshot.FileSuffix || "."+kind == snapshot.TwinSuffix
	f, err := all.openFile(path)
	if err != nil && isPack && !errors.Is(err, fs.ErrPermission) {
		all.Warn(err)
		return nil
	} else if err != nil {
		return err
	}
	switch f.stem, f.isAside = parts[1], strings.HasSuffix(path, wal.AsideSuffix); {
	case isPack:
		if all.packs == nil {
			all.packs = packs.Salvage{}
		}
		all.packs[f.stem] = append(all.packs[f.stem], &packs.Loose{File: f})
	case kind == "wal":
		d.segments = append(d.segments, f)
	case kind == "identity":
		d.bindings = append(d.bindings, wal.BindingIn(f))
	default:
		s := all.readState(f)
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
