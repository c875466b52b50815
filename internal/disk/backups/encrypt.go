package backups

import (
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
)

// EncryptedMark begins a file that is encrypted with age.
const EncryptedMark = "age-encryption.org/v1\n"

// ErrEncrypted means that none of the given identities can decrypt a file.
var ErrEncrypted = errors.New("it is encrypted")

// Decrypt returns the plain text of a file that is encrypted with age.
func Decrypt(from io.Reader, identities []age.Identity) (io.Reader, error) {
	if len(identities) == 0 {
		return nil, ErrEncrypted
	}
	plain, err := age.Decrypt(from, identities...)
	if errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, fmt.Errorf("%w to another key", ErrEncrypted)
	}
	return plain, err
}

// Encrypt returns a writer that encrypts to the recipients, if there are any. Its Close does not close to.
func Encrypt(to io.Writer, recipients []age.Recipient) (io.WriteCloser, error) {
	if len(recipients) == 0 {
		return plainWriter{to}, nil
	}
	return age.Encrypt(to, recipients...)
}

type plainWriter struct{ io.Writer }

func (plainWriter) Close() error { return nil }
