package backups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"filippo.io/age"
)

// cleanupTimeout limits the requests that follow a failure or an interrupt.
const cleanupTimeout = 5 * time.Second

// upload is a file that is being written, and is not visible under its name yet.
type upload interface {
	io.Writer
	// commit stores the file under its name: all of it, durably, or nothing.
	commit() error
	// abort frees what was written, unless it was committed.
	abort()
}

// Writer streams one file into a place (a directory or a bucket). It needs no disk space on this host. Call Discard
// when done.
type Writer struct {
	Place Place
	// If there are Recipients, the file is encrypted to them.
	Recipients []age.Recipient
	// KeepsChecksum stores a checksum beside an encrypted file, so that CheckWhole needs no key.
	KeepsChecksum bool

	ctx     context.Context
	name    string
	upload  upload
	written digest
	plain   io.WriteCloser
}

// Begin discards what was written, and begins a file. size is its approximate size, or 0 if that is unknown. Writes to
// the result may block for minutes. ctx also applies to Store.
func (w *Writer) Begin(ctx context.Context, name string, size int64) (io.Writer, error) {
	w.Discard()
	u, err := w.Place.create(ctx, name, size)
	if err != nil {
		return nil, err
	}
	w.ctx, w.name, w.upload, w.written = ctx, name, u, newDigest()
	w.plain, err = Encrypt(io.MultiWriter(u, &w.written), w.Recipients)
	return w.plain, err
}

// Store completes the file, and reads it back. Meanwhile a small note beside the file marks it as unverified. If
// reading back fails, the file is removed, or keeps that note. onRead, if not nil, is called with the number of bytes
// of each read.
func (w *Writer) Store(onRead func(bytes int)) (Entry, error) {
	err := w.plain.Close()
	if err == nil && w.KeepsChecksum && len(w.Recipients) > 0 {
		err = putSmall(w.ctx, w.Place, w.name+sumSuffix, []byte(w.written.String()))
	}
	if err == nil {
		err = putSmall(w.ctx, w.Place, w.name+unverifiedSuffix, []byte("paxosctl has not yet read "+w.name+" back\n"))
	}
	if err == nil {
		err = w.commitAndVerify(onRead)
	}
	if err != nil {
		return Entry{}, err
	}
	return Entry{Name: w.name, Size: w.written.size}, noteVerified(w.ctx, w.Place, w.name)
}

func (w *Writer) commitAndVerify(onRead progressWriter) error {
	if err := w.upload.commit(); err != nil {
		return err
	}
	address, found := w.Place.Address(w.name), newDigest()
	f, err := w.Place.Open(w.ctx, w.name)
	if err == nil {
		_, err = io.Copy(io.MultiWriter(&found, onRead), f.Reader)
		_ = f.Close() // it was only read
	}
	if err != nil {
		return fmt.Errorf("%s was stored but cannot be read back: %w", address, err)
	}
	if found.String() != w.written.String() {
		err := fmt.Errorf("%s was damaged when it was stored: the %d bytes read back differ from the %d written",
			address, found.size, w.written.size)
		return errors.Join(err, Remove(w.ctx, w.Place, w.name))
	}
	return nil
}

// Discard frees what was written, unless it was stored.
func (w *Writer) Discard() {
	if w.upload != nil {
		w.upload.abort()
	}
}

type progressWriter func(bytes int)

func (p progressWriter) Write(b []byte) (int, error) {
	if p != nil {
		p(len(b))
	}
	return len(b), nil
}

// Put stores a small file, and reads it back. Unlike Store, it writes no note that marks the file as unverified
// meanwhile, so the content must have a checksum of its own.
func Put(ctx context.Context, p Place, name string, content []byte) error {
	w := Writer{Place: p}
	defer w.Discard()
	to, err := w.Begin(ctx, name, 0)
	if err == nil {
		_, err = to.Write(content)
	}
	if err != nil {
		return err
	}
	return w.commitAndVerify(nil)
}

func putSmall(ctx context.Context, p Place, name string, content []byte) error {
	u, err := p.create(ctx, name, 0)
	if err != nil {
		return err
	}
	defer u.abort()
	if _, err := u.Write(content); err != nil {
		return err
	}
	return u.commit()
}

// ReadAll returns the content of a small file.
func ReadAll(ctx context.Context, p Place, name string) ([]byte, error) {
	f, err := p.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var content bytes.Buffer
	content.Grow(int(min(f.Size, minPartBytes)) + bytes.MinRead)
	_, err = content.ReadFrom(f.Reader)
	return content.Bytes(), err
}
