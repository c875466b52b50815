package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"paxos/paxos"
)

// Place is where backups are kept. Its errors match fs.ErrNotExist, ErrRefused or
// ErrAway where one of them is the cause.
type Place interface {
	// List tells which files have a name that begins with prefix, sorted by name.
	List(ctx context.Context, prefix string) ([]Entry, error)
	// Open opens a file for reading. The context is for all that is read of it.
	Open(ctx context.Context, name string) (*File, error)
	// Remove removes a file; one that is not there is no error.
	Remove(ctx context.Context, name string) error
	// Address is what Open of this package takes for that name.
	Address(name string) string

	// aside is the directory in which a draft is written.
	aside() (string, error)
	// put stores a draft under a name: all of it, to last, or nothing.
	put(ctx context.Context, name string, d *Draft) error
}

// Entry is a file in a place.
type Entry struct {
	Name string
	Size int64
}

// File is a file that is read. It must be closed.
type File struct {
	io.Reader
	io.ReaderAt
	io.Closer
	Size int64
}

var (
	// ErrUsage: an address or a setting is wrong, and nothing was asked of anybody.
	ErrUsage = errors.New("wrong")
	// ErrRefused: the place is there, and does not let us do that.
	ErrRefused = errors.New("refused")
	// ErrAway: the place did not answer, or only that it cannot do that now.
	ErrAway = errors.New("not reachable")
)

// mark gives an error a meaning, without another word.
func mark(meaning, err error) error { return &marked{meaning, err} }

type marked struct{ meaning, err error }

// Error implements error.
func (m *marked) Error() string { return m.err.Error() }

// Unwrap gives the meaning and the cause.
func (m *marked) Unwrap() []error { return []error{m.meaning, m.err} }

func wrong(format string, args ...any) error { return mark(ErrUsage, fmt.Errorf(format, args...)) }

const scheme = "s3://"

// At gives the place at an address: s3://BUCKET/PREFIX, or a directory.
func At(address string, s S3) (Place, error) {
	if strings.HasPrefix(address, scheme) {
		name, prefix, err := cutAddress(address)
		if err != nil {
			return nil, err
		}
		return s.bucket(name, strings.Trim(prefix, "/"))
	}
	if err := checkPath(address); err != nil {
		return nil, err
	}
	return directory(filepath.Clean(address)), nil
}

// Open opens one backup for reading: s3://BUCKET/KEY, or a file. The context is for all
// that is read of it.
func Open(ctx context.Context, address string, s S3) (*File, error) {
	if strings.HasPrefix(address, scheme) {
		name, key, err := cutAddress(address)
		if err != nil {
			return nil, err
		}
		if key == "" || strings.HasSuffix(key, "/") {
			return nil, wrong("%s is a bucket or a prefix, not a backup", address)
		}
		b, err := s.bucket(name, "")
		if err != nil {
			return nil, err
		}
		return b.Open(ctx, key)
	}
	if err := checkPath(address); err != nil {
		return nil, err
	}
	return directory(filepath.Dir(address)).Open(ctx, filepath.Base(address))
}

// cutAddress gives the bucket, and what follows it.
func cutAddress(address string) (name, rest string, err error) {
	name, rest, _ = strings.Cut(strings.TrimPrefix(address, scheme), "/")
	if name == "" {
		return "", "", wrong("%q names no bucket: use s3://BUCKET/PREFIX", address)
	}
	return name, rest, nil
}

func checkPath(address string) error {
	switch kind, _, other := strings.Cut(address, "://"); {
	case address == "":
		return wrong("the backup location is empty")
	case other:
		return wrong("%s:// is not supported for backups: use a directory or s3://BUCKET/PREFIX", kind)
	}
	return nil
}

const (
	nameBegin = "paxos-"
	nameEnd   = ".backup"
	timeForm  = "20060102T150405.000Z"
)

// nameOf is the name of a cluster's backup: names of one cluster sort by time.
func nameOf(cluster paxos.ClusterID, at time.Time) string {
	return ofCluster(cluster) + at.UTC().Format(timeForm) + nameEnd
}

// ofCluster is how the names of all backups of a cluster begin.
func ofCluster(cluster paxos.ClusterID) string { return nameBegin + cluster.String() + "-" }
