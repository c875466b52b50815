package certs

import (
	"bytes"
	"cmp"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// Directory is a directory with the authority of a cluster, ca.crt and ca.key, and with
// certificates that it has signed: NAME.crt and NAME.key. While one authority replaces
// another, ca.crt has both, and ca.key is that of the one that signs.
//
// Each file is replaced as a whole. A crash between two files leaves a key without a
// certificate, or one of another certificate: whoever makes or renews that certificate
// next takes the key that is there.
type Directory string

const (
	certificateEnd = ".crt"
	keyEnd         = ".key"
	authorityName  = "ca"
)

// Errors of a directory; the text says more.
var (
	ErrExists  = errors.New("already exists")
	ErrForeign = errors.New("was not signed by any authority")
	ErrNoLeaf  = errors.New("is an authority")
	ErrNeeded  = errors.New("is needed")
)

// Certificate is the path of the certificate of this name.
func (d Directory) Certificate(name string) string {
	return filepath.Join(string(d), name+certificateEnd)
}

// Key is the path of its key.
func (d Directory) Key(name string) string { return keyOf(d.Certificate(name)) }

func keyOf(certificate string) string {
	return strings.TrimSuffix(certificate, certificateEnd) + keyEnd
}

// AuthorityFile is the path of the authorities' certificates.
func (d Directory) AuthorityFile() string { return d.Certificate(authorityName) }

// Init makes the directory, if it is missing, and the authority of a cluster.
func (d Directory) Init(cluster string, valid time.Duration) (*Authority, error) {
	if err := d.CheckMissing(authorityName); err != nil {
		return nil, err
	}
	if err := CheckName("cluster", cluster); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(string(d), 0o750); err != nil {
		return nil, err
	}
	key, err := keyIn(d.Key(authorityName))
	if err != nil {
		return nil, err
	}
	made, err := NewAuthority(cluster, key, valid)
	if err != nil {
		return nil, err
	}
	return made, addCertificate(d.AuthorityFile(), made.Certificate)
}

// CheckMissing returns ErrExists if a certificate has this name.
func (d Directory) CheckMissing(name string) error {
	path := d.Certificate(name)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, fmt.Errorf("%q %w", path, ErrExists))
	}
	return nil
}

// keyIn gives the key in a file, and makes it if there is none.
func keyIn(path string) (crypto.Signer, error) {
	key, err := readKey(path)
	if errors.Is(err, fs.ErrNotExist) {
		return newKeyIn(path)
	}
	return key, err
}

func newKeyIn(path string) (crypto.Signer, error) {
	key, err := NewKey()
	if err != nil {
		return nil, err
	}
	return key, writeKey(path, key)
}

// Authorities returns the signing authority and all trusted ones.
func (d Directory) Authorities() (signs *Authority, trusted []*x509.Certificate, err error) {
	if trusted, err = Read(d.AuthorityFile()); err != nil {
		return nil, nil, err
	}
	key, err := readKey(d.Key(authorityName))
	if err != nil {
		return nil, trusted, err
	}
	for _, one := range trusted {
		if isKeyOf(key, one) {
			return &Authority{one, key}, trusted, nil
		}
	}
	return nil, trusted, fmt.Errorf("%q is not the key of any authority in %q",
		d.Key(authorityName), d.AuthorityFile())
}

func isKeyOf(key crypto.Signer, certificate *x509.Certificate) bool {
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(certificate.PublicKey)
}

// Issue makes a certificate of this name, with a key of its own.
func (d Directory) Issue(name string, template *x509.Certificate, valid time.Duration) (*x509.Certificate, error) {
	authority, _, err := d.Authorities()
	if err == nil {
		err = d.CheckMissing(name)
	}
	if err != nil {
		return nil, err
	}
	key, err := keyIn(d.Key(name))
	if err != nil {
		return nil, err
	}
	made, err := authority.Sign(template, key.Public(), valid)
	if err != nil {
		return nil, err
	}
	return made, addCertificate(d.Certificate(name), made)
}

// Files lists the certificates that are there, but for the authorities'.
func (d Directory) Files() ([]string, error) {
	entries, err := os.ReadDir(string(d))
	var list []string
	for _, e := range entries {
		name, is := strings.CutSuffix(e.Name(), certificateEnd)
		if is && name != "" && name != authorityName && !e.IsDir() {
			list = append(list, filepath.Join(string(d), e.Name()))
		}
	}
	return list, err
}

// defaultValid is how long a renewed certificate is good if the old one does not tell. Sign shortens longestValid to
// the life of the authority.
const defaultValid, longestValid = 365 * 24 * time.Hour, 100 * 365 * 24 * time.Hour

// validAgain returns the life of a renewed certificate. That is the old life, unless the authority had cut it short.
// A node's certificate of a year or more gets the life of the authority, because no node can renew its own.
func validAgain(old, authority *x509.Certificate) time.Duration {
	life := old.NotAfter.Sub(old.NotBefore) - clockDifference
	wasCut := !old.NotAfter.Before(authority.NotAfter)
	isNode := len(NamesIn(old, Cluster(old)).Nodes) > 0
	switch {
	case isNode && (wasCut || life >= defaultValid), wasCut && life > defaultValid:
		return longestValid
	case wasCut:
		return defaultValid
	}
	return life
}

// Renew replaces the certificate in a file by one for the same names; if valid is 0, it
// is good for as long as the old one was. It is for a new key if that is wanted; else for
// the key beside it, or, if that is kept elsewhere, for the key that it was for. All else in the file stays.
func (d Directory) Renew(path string, valid time.Duration, newKey bool) (*x509.Certificate, error) {
	authority, trusted, err := d.Authorities()
	if err != nil {
		return nil, err
	}
	list, err := Read(path)
	if err != nil {
		return nil, err
	}
	old := list[0]
	by := SignedBy(old, trusted)
	switch {
	case old.IsCA:
		return nil, fmt.Errorf("%q %w", path, ErrNoLeaf)
	case by == nil:
		return nil, fmt.Errorf("%q %w in %q", path, ErrForeign, d.AuthorityFile())
	case valid == 0:
		valid = validAgain(old, by)
	}
	f, err := openPEM(path, 0o644)
	if err != nil {
		return nil, err
	}
	public, err := f.keyForRenewal(old, newKey)
	if err != nil {
		return nil, err
	}
	made, err := authority.Sign(Again(old), public, valid)
	if err != nil {
		return nil, err
	}
	f.setCertificate(old, made)
	if err := f.save(); err != nil {
		return nil, err
	}
	return made, f.updateKeyFile(old, made)
}

// updateKeyFile replaces the copies that the key file beside a renewed certificate has: of the old certificate, and of
// the old key if the new one is in f.
func (f *pemFile) updateKeyFile(old, made *x509.Certificate) error {
	beside, err := openPEM(keyOf(f.path), 0o600)
	if err != nil || beside.path == f.path {
		return nil // renewal needed nothing of it
	}
	before := beside.text
	if slices.ContainsFunc(blocksOf(before), func(b placedBlock) bool { return bytes.Equal(b.Bytes, old.Raw) }) {
		beside.setCertificate(old, made)
	}
	if key, err := readKey(beside.path); err == nil && isKeyOf(key, old) && !isKeyOf(key, made) {
		if key, err = readKey(f.path); err == nil {
			err = beside.setKey(key)
		}
		if err != nil {
			return err
		}
	}
	if bytes.Equal(before, beside.text) {
		return nil
	}
	return beside.save()
}

// keyForRenewal returns the public key of the certificate that replaces old in f. A new key replaces the old one where
// that is: in f, or else in the file beside it.
func (f *pemFile) keyForRenewal(old *x509.Certificate, newKey bool) (crypto.PublicKey, error) {
	inside := slices.ContainsFunc(blocksOf(f.text), isKey)
	if inside && !newKey {
		return old.PublicKey, nil
	}
	keyPath := keyOf(f.path)
	if inside {
		keyPath = f.path
	}
	key, err := readKey(keyPath)
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && !newKey:
		return old.PublicKey, nil
	case err != nil && !missing: // an encrypted key, say, which must not be overwritten
		return nil, err
	case !newKey:
		return key.Public(), nil
	case !inside:
		key, err = newKeyIn(keyPath)
	default:
		if key, err = NewKey(); err == nil {
			err = f.setKey(key)
		}
	}
	if err != nil {
		return nil, err
	}
	return key.Public(), nil
}

// SignedBy gives the authority that has signed a certificate, nil if it is none of these.
func SignedBy(one *x509.Certificate, authorities []*x509.Certificate) *x509.Certificate {
	i := slices.IndexFunc(authorities, func(a *x509.Certificate) bool { return one.CheckSignatureFrom(a) == nil })
	if i < 0 {
		return nil
	}
	return authorities[i]
}

// Replace makes a new authority, which signs from now on. The others stay trusted.
func (d Directory) Replace(valid time.Duration) (*Authority, error) {
	old, _, err := d.Authorities()
	if err != nil {
		return nil, err
	}
	key, err := NewKey()
	if err != nil {
		return nil, err
	}
	made, err := NewAuthority(cmp.Or(Cluster(old.Certificate), DefaultCluster), key, valid)
	if err != nil {
		return nil, err
	}
	// In this order: after a crash between them the old one still signs.
	if err := addCertificate(d.AuthorityFile(), made.Certificate); err != nil {
		return nil, err
	}
	return made, writeKey(d.Key(authorityName), key)
}

// Forget takes the authorities that do not sign out of ca.crt, and gives them. While a
// certificate in the directory that has not ended is of one of them, the error names it.
func (d Directory) Forget() (gone []*x509.Certificate, err error) {
	signs, trusted, err := d.Authorities()
	if err != nil {
		return nil, err
	}
	gone = slices.DeleteFunc(slices.Clone(trusted), signs.Certificate.Equal)
	files, err := d.Files()
	if err != nil || len(gone) == 0 {
		return nil, err
	}
	for _, path := range files {
		list, err := Read(path)
		if err != nil {
			return nil, err
		}
		if by := SignedBy(list[0], gone); by != nil && time.Now().Before(list[0].NotAfter) {
			return nil, fmt.Errorf("%q %w by %q", by.Subject.CommonName, ErrNeeded, path)
		}
	}
	f, err := openPEM(d.AuthorityFile(), 0o644)
	if err != nil {
		return nil, err
	}
	for _, one := range gone {
		f.setCertificate(one, nil)
	}
	return gone, f.save()
}
