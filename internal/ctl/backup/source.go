package backup

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"time"

	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/backups"
	"paxos/internal/disk/etcddb"
	"paxos/internal/disk/snapshot"
)

// source is an open backup: a file, an object in a bucket, or standard input.
type source struct {
	io.Reader
	io.Closer
	isEncrypted bool
	size        int64      // of a file, or 0
	modified    *time.Time // when a file was last written, nil if that is not known
}

// peek reports whether the source is a database or a snapshot of etcd. It refuses a learner's SLOT.root file, which is
// not a complete backup. The returned stream reads the source from its beginning.
func (s source) peek(name string) (stream *bufio.Reader, isEtcd bool, _ error) {
	in := bufio.NewReader(s)
	head, err := in.Peek(max(etcddb.HeadBytes, snapshot.RootHeadBytes))
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, false, err
	}
	if snapshot.IsRoot(head) {
		return nil, false, exit.Errorf(exit.Usage,
			"name the learner's whole directory, and those of other learners if you have them",
			"%s is not a backup: it is a root, whose keys and values are in a learner's .pack files", sourceName(name))
	}
	return in, etcddb.IsDatabase(head), nil
}

// openSource opens a file, s3://BUCKET/KEY, or standard input for "-".
func (l *loader) openSource(ctx context.Context, name string) (source, error) {
	from, err := l.openStored(ctx, name)
	if err != nil {
		return source{}, unreadableError{err}
	}
	from.Reader = sourceErrorReader{from.Reader}
	return l.decrypt(name, from)
}

// openStored is like openSource, but returns the bytes as they are stored, which may be encrypted.
func (l *loader) openStored(ctx context.Context, name string) (source, error) {
	if name == "-" {
		return source{Reader: cli.Interruptible(ctx, l.In), Closer: io.NopCloser(nil)}, nil
	}
	if isBucket(name) {
		file, err := backups.Open(ctx, name, l.s3)
		if errors.Is(err, fs.ErrNotExist) {
			return source{}, exit.Errorf(exit.NotFound, "check the bucket and the prefix",
				"there is no backup or archive at %s: %w", human.Cell(name), err)
		} else if err != nil {
			return source{}, placeError(err)
		}
		return source{Reader: file, Closer: file, size: file.Size}, nil
	}
	file, info, err := cli.OpenFile(name)
	if err != nil {
		return source{}, err
	}
	s := source{Reader: file, Closer: file}
	if info.Mode().IsRegular() {
		modified := info.ModTime().UTC()
		s.modified, s.size = &modified, info.Size()
	}
	return s, nil
}

// sourceErrorReader wraps read errors in unreadableError.
type sourceErrorReader struct{ io.Reader }

func (r sourceErrorReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		err = unreadableError{placeError(err)}
	}
	return n, err
}
