package backups

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/cespare/xxhash/v2"

	"paxos/internal/disk/snapshot"
)

var errChanged = errors.New("it differs from what was stored")

// ErrNoChecksum means that an encrypted file can be checked only with its key. Release 6 wrote such files.
var ErrNoChecksum = fmt.Errorf("%w, and has no checksum beside it", ErrEncrypted)

// digest counts and hashes the bytes that are written to it.
type digest struct {
	sum  *xxhash.Digest
	size int64
}

func newDigest() digest { return digest{sum: xxhash.New()} }

func (d *digest) Write(b []byte) (int, error) {
	d.size += int64(len(b))
	return d.sum.Write(b)
}

// String returns the text of a file's checksum note: a small file that is stored beside an encrypted backup.
func (d *digest) String() string {
	return fmt.Sprintf("%d bytes, XXH64 %016x\n", d.size, d.sum.Sum64())
}

// compareWithNote fails unless the checksum note that is stored beside a file begins with text.
func compareWithNote(ctx context.Context, p Place, name, text string) error {
	note, err := ReadAll(ctx, p, name+sumSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		return ErrNoChecksum
	} else if err == nil && !strings.HasPrefix(string(note), text) {
		return errChanged
	}
	return err
}

func isEncrypted(f *File) (bool, error) {
	head := make([]byte, len(EncryptedMark))
	if _, err := f.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return false, err
	}
	return string(head) == EncryptedMark, nil
}

// IsEncrypted reports whether a file begins like an encrypted one.
func IsEncrypted(ctx context.Context, p Place, name string) (bool, error) {
	f, err := p.Peek(ctx, name)
	if err != nil {
		return false, err
	}
	defer f.Close()
	return isEncrypted(f)
}

// CheckEnds reads a few bytes of a backup, and fails if it is cut off or cannot be read. It needs no key.
func CheckEnds(ctx context.Context, p Place, name string) error {
	f, err := p.Peek(ctx, name)
	if err != nil {
		return err
	}
	defer f.Close()
	if encrypted, err := isEncrypted(f); err != nil {
		return err
	} else if encrypted {
		if err := compareWithNote(ctx, p, name, fmt.Sprintf("%d bytes", f.Size)); !errors.Is(err, ErrNoChecksum) {
			return err
		}
		return nil
	}
	_, _, err = snapshot.ReadEnds(f, f.Size, name)
	return err
}

// CheckWhole reads all of a backup, and fails unless it is intact. It needs no key: an encrypted backup is compared
// with its checksum note, and without that note the error is ErrNoChecksum.
func CheckWhole(ctx context.Context, p Place, name string) error {
	f, err := p.Open(ctx, name)
	if err != nil {
		return err
	}
	defer f.Close()
	in := bufio.NewReader(f.Reader)
	if head, _ := in.Peek(len(EncryptedMark)); string(head) == EncryptedMark { // the next read returns any error
		found := newDigest()
		if _, err := io.Copy(&found, in); err != nil {
			return err
		}
		return compareWithNote(ctx, p, name, found.String())
	}
	return snapshot.Check(in, name)
}

// IsFileSpecific reports whether a failure to read concerns only that file, so that other files are worth trying.
func IsFileSpecific(ctx context.Context, p Place, err error) bool {
	if err == nil || ctx.Err() != nil || errors.Is(err, ErrExpired) || errors.Is(err, ErrCredentials) ||
		errors.Is(err, errNoBucket) || errors.As(err, new(*SourceError)) {
		return false
	}
	return !errors.Is(err, ErrUnreachable) || p.Answers(ctx)
}
