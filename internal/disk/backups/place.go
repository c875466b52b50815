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

// Place is a directory or a bucket in which backups are kept. Where the cause of an error is known, the error matches
// fs.ErrNotExist or an error of this package.
type Place interface {
	// Prepare checks that the place exists, and removes the leftovers of killed writers. Call it before writing.
	Prepare(ctx context.Context) error
	// List returns the files whose names begin with prefix, sorted by name.
	List(ctx context.Context, prefix string) ([]Entry, error)
	// Open opens a file for reading. ctx also applies to all reads.
	Open(ctx context.Context, name string) (*File, error)
	// Peek is like Open, for a caller that reads only a few bytes, through ReadAt.
	Peek(ctx context.Context, name string) (*File, error)
	// Answers reports whether the place can be listed now. If so, a failure to read is the fault of that one file.
	Answers(ctx context.Context) bool
	// Clock returns the last reading of the place's own clock, or zero if it has none.
	Clock() ClockReading
	// Remove removes a file. A missing file is not an error.
	Remove(ctx context.Context, name string) error
	// Address returns a file's address, for the function Open.
	Address(name string) string
	// Close closes idle connections.
	Close()

	create(ctx context.Context, name string, size int64) (upload, error)
}

// Entry is a file in a place.
type Entry struct {
	Name string
	Size int64
	// Cold means that the file is in cold storage.
	Cold bool
	// Files sets Unverified if the file's writer has not read it back, and Damaged after NoteDamage.
	Unverified, Damaged bool
}

// ClockReading records that another host's clock showed Date, in whole seconds, at some moment between Asked and
// Arrived on this host's clock.
type ClockReading struct{ Date, Asked, Arrived time.Time }

// File is a file that is open for reading. It must be closed.
type File struct {
	io.Reader
	io.ReaderAt
	io.Closer
	Size int64
}

var (
	// ErrUsage means that an address or a setting is wrong. No request was sent.
	ErrUsage = errors.New("wrong")
	// ErrRefused means that the place exists, but denies the operation.
	ErrRefused = errors.New("refused")
	// ErrCold is a refusal to read a file in cold storage.
	ErrCold = errors.New("the object is archived")
	// ErrCredentials means that there are no credentials, or that the store's certificate is not trusted.
	ErrCredentials = errors.New("no credentials")
	// ErrExpired means that the credentials were valid, but are not any more.
	ErrExpired = errors.New("expired")
	// ErrUnreachable means that the place did not answer, or reported a temporary failure.
	ErrUnreachable = errors.New("not reachable")
)

// withKind returns an error that has the text of err, and also matches kind.
func withKind(kind, err error) error { return &kindError{kind, err} }

type kindError struct{ kind, err error }

// Error implements error.
func (m *kindError) Error() string { return m.err.Error() }

// Unwrap returns the kind and the cause.
func (m *kindError) Unwrap() []error { return []error{m.kind, m.err} }

func usageErrorf(format string, args ...any) error {
	return withKind(ErrUsage, fmt.Errorf(format, args...))
}

const scheme = "s3://"

// At returns the place at an address: s3://BUCKET/PREFIX, or a directory.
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

// Open opens one backup for reading: s3://BUCKET/KEY, or a file. ctx also applies to all reads.
func Open(ctx context.Context, address string, s S3) (*File, error) {
	if strings.HasPrefix(address, scheme) {
		name, key, err := cutAddress(address)
		if err != nil {
			return nil, err
		}
		if key == "" || strings.HasSuffix(key, "/") {
			return nil, usageErrorf("%s is a bucket or a prefix, not a backup", address)
		}
		b, err := s.bucket(name, "")
		if err != nil {
			return nil, err
		}
		b.transport.DisableKeepAlives = true // this place is never closed
		return b.Open(ctx, key)
	}
	if err := checkPath(address); err != nil {
		return nil, err
	}
	return directory(filepath.Dir(address)).Open(ctx, filepath.Base(address))
}

// cutAddress splits an address into the bucket's name and the rest.
func cutAddress(address string) (name, rest string, err error) {
	name, rest, _ = strings.Cut(strings.TrimPrefix(address, scheme), "/")
	if name == "" {
		return "", "", usageErrorf("%q names no bucket: use s3://BUCKET/PREFIX", address)
	}
	return name, rest, nil
}

func checkPath(address string) error {
	switch kind, _, hasScheme := strings.Cut(address, "://"); {
	case address == "":
		return usageErrorf("the backup location is empty")
	case strings.HasPrefix(strings.ToLower(address), "s3:"):
		return usageErrorf("%q is not of the form s3://BUCKET/PREFIX", address)
	case hasScheme:
		return usageErrorf("%s:// is not supported for backups: use a directory or s3://BUCKET/PREFIX", kind)
	}
	return nil
}

const (
	namePrefix = "paxos-"
	nameSuffix = ".backup"
	// TimeForm is the layout of the times in names.
	TimeForm = "20060102T150405.000Z"
	// EncryptedSuffix follows the name of a backup that is encrypted with age.
	EncryptedSuffix = ".age"
)

// NameOf returns the name of a cluster's backup. The names of one cluster sort by time.
func NameOf(cluster paxos.ClusterID, at time.Time) string {
	return clusterPrefix(cluster) + at.UTC().Format(TimeForm) + nameSuffix
}

// clusterPrefix returns the common prefix of the names of a cluster's backups.
func clusterPrefix(cluster paxos.ClusterID) string { return namePrefix + cluster.String() + "-" }
