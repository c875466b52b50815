package backup

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"filippo.io/age"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"paxos/internal/base/exit"
	"paxos/internal/disk/backups"
)

const secretKeyPrefix = "AGE-SECRET-KEY-" // #nosec G101 -- how every key begins, not a key

// parseRecipients reads the values of --encrypt-to: public keys of age, or files that list such keys. No error repeats
// a value, which may be a secret key by mistake.
func parseRecipients(values []string) (all []age.Recipient, _ error) {
	for _, value := range values {
		text := []byte(value)
		if !strings.HasPrefix(value, "age1") && !strings.HasPrefix(value, secretKeyPrefix) || isFile(value) {
			var err error
			if text, err = readKeyFile(value); err != nil {
				return nil, exit.Usagef("--encrypt-to takes a public key that begins with age1, or a file of them: %w",
					err)
			}
		}
		if bytes.Contains(text, []byte(secretKeyPrefix)) {
			return nil, exit.Errorf(exit.Usage, "age-keygen -y prints its public key",
				"--encrypt-to was given a secret key")
		}
		batch, err := age.ParseRecipients(bytes.NewReader(text))
		if err != nil {
			return nil, exit.Usagef("--encrypt-to: %w", err)
		}
		all = append(all, batch...)
	}
	if _, err := backups.Encrypt(io.Discard, all); err != nil { // some kinds of keys cannot be mixed
		return nil, exit.Usagef("--encrypt-to: %w", err)
	}
	return all, nil
}

func isFile(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// readKeyFile returns a file's text as UTF-8, however an editor or a shell has saved it.
func readKeyFile(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return io.ReadAll(io.LimitReader(transform.NewReader(file, unicode.BOMOverride(transform.Nop)), 1<<20))
}

// identitiesFlag is a pflag.Value that reads files of secret keys.
type identitiesFlag struct{ all []age.Identity }

func (f *identitiesFlag) Set(name string) error {
	text, err := readKeyFile(name)
	if err != nil {
		return err
	}
	batch, err := age.ParseIdentities(bytes.NewReader(text))
	if err != nil {
		return fmt.Errorf("it is not a file of age-keygen: %w", err)
	}
	f.all = append(f.all, batch...)
	return nil
}

func (f *identitiesFlag) String() string { return "" }
func (f *identitiesFlag) Type() string   { return "file" }

// MayRepeat implements cli.Repeatable.
func (f *identitiesFlag) MayRepeat() {}

// decrypt returns a source that yields the plain text of from. An unencrypted source is returned unchanged.
func (l *loader) decrypt(name string, from source) (source, error) {
	in := bufio.NewReader(from.Reader)
	from.Reader = in
	// If Peek fails, the next Read returns the error again.
	if head, _ := in.Peek(len(backups.EncryptedMark)); string(head) != backups.EncryptedMark {
		return from, nil
	}
	plain, err := backups.Decrypt(in, l.identities.all)
	if err != nil {
		_ = from.Close() // it was only read
		return source{}, decryptionError(fmt.Errorf("%s: %w", sourceName(name), err))
	}
	from.Reader, from.isEncrypted = decryptingReader{plain, name}, true
	return from, nil
}

// errUndecryptable marks damage that age has found.
var errUndecryptable = errors.New("it is damaged or cut off")

// decryptionError adds an exit code and a hint to an error of age. age also passes on the errors of the directory or
// bucket that it reads from.
func decryptionError(err error) error {
	switch {
	case errors.Is(err, backups.ErrEncrypted):
		return exit.Errorf(exit.Usage, "name the file with its secret key in --identity", "%w", err)
	case errors.Is(err, backups.ErrUnreachable), errors.Is(err, backups.ErrRefused), errors.Is(err, backups.ErrExpired):
		return placeError(err)
	}
	return exit.Errorf(exit.Failure, otherCopyHint, "%w: %w", err, errUndecryptable)
}

type decryptingReader struct {
	plain io.Reader
	name  string
}

func (r decryptingReader) Read(b []byte) (int, error) {
	n, err := r.plain.Read(b)
	if err != nil && err != io.EOF { // age wraps an EOF that comes too early
		err = decryptionError(fmt.Errorf("%s: %w", sourceName(r.name), err))
	}
	return n, err
}
