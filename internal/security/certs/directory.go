package certs

import (
	"bytes"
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

// Directory is the path of a directory that holds a cluster's authority (ca.crt and ca.key), and certificates that the
// authority has signed (NAME.crt and NAME.key). While one authority replaces another, ca.crt holds both, and ca.key is
// the key of the authority that signs.
//
// Each file is replaced atomically. A crash between two files leaves a key without a certificate, or a key that does
// not match its certificate. The next Issue or Renew of that certificate makes the two match again.
type Directory string

const (
	certificateSuffix = ".crt"
	keySuffix         = ".key"
	authorityName     = "ca"
)

// The methods of Directory wrap these errors, adding the file's name.
var (
	ErrExists  = errors.New("already exists")
	ErrForeign = errors.New("was not signed by any authority")
	ErrNoLeaf  = errors.New("is an authority")
	ErrNeeded  = errors.New("is needed")
	// ErrKeyElsewhere means that a certificate needs a new key, and the directory lacks its present one.
	ErrKeyElsewhere = errors.New("is from a replaced authority, and its key is elsewhere")
)

// Certificate returns the path of the certificate with this name.
func (d Directory) Certificate(name string) string {
	return filepath.Join(string(d), name+certificateSuffix)
}

// Key returns the path of that certificate's key.
func (d Directory) Key(name string) string { return keyPathOf(d.Certificate(name)) }

func keyPathOf(certificate string) string {
	return strings.TrimSuffix(certificate, certificateSuffix) + keySuffix
}

// AuthorityFile returns the path of the authorities' certificates.
func (d Directory) AuthorityFile() string { return d.Certificate(authorityName) }

// Init creates the directory, if it is missing, and the authority of a cluster.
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
	key, err := loadOrCreateKey(d.Key(authorityName))
	if err != nil {
		return nil, err
	}
	created, err := NewAuthority(cluster, key, valid)
	if err != nil {
		return nil, err
	}
	return created, addCertificate(d.AuthorityFile(), created.Certificate)
}

// CheckMissing returns ErrExists if a certificate has this name.
func (d Directory) CheckMissing(name string) error {
	path := d.Certificate(name)
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(err, fmt.Errorf("%q %w", path, ErrExists))
	}
	return nil
}

// loadOrCreateKey returns the key in a file, and creates the file if it is missing.
func loadOrCreateKey(path string) (crypto.Signer, error) {
	key, err := readKey(path)
	if errors.Is(err, fs.ErrNotExist) {
		return createKey(path)
	}
	return key, err
}

func createKey(path string) (crypto.Signer, error) {
	key, err := NewKey()
	if err != nil {
		return nil, err
	}
	return key, writeKey(path, key)
}

// Authorities returns the signing authority and all trusted ones.
func (d Directory) Authorities() (signer *Authority, trusted []*x509.Certificate, err error) {
	if trusted, err = Read(d.AuthorityFile()); err != nil {
		return nil, nil, err
	}
	key, err := readKey(d.Key(authorityName))
	if err != nil {
		return nil, trusted, err
	}
	for _, cert := range trusted {
		if isKeyOf(key, cert) {
			return &Authority{cert, key}, trusted, nil
		}
	}
	return nil, trusted, fmt.Errorf("%q is not the key of any authority in %q",
		d.Key(authorityName), d.AuthorityFile())
}

func isKeyOf(key crypto.Signer, certificate *x509.Certificate) bool {
	return isPublicKeyOf(key.Public(), certificate)
}

func isPublicKeyOf(key crypto.PublicKey, certificate *x509.Certificate) bool {
	public, ok := key.(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(certificate.PublicKey)
}

// Issue creates a certificate with this name, and a new key for it. It replaces a key that is left from a deleted
// certificate, because that key may be stolen or revoked.
func (d Directory) Issue(name string, template *x509.Certificate, valid time.Duration) (*x509.Certificate, error) {
	authority, _, err := d.Authorities()
	if err == nil {
		err = d.CheckMissing(name)
	}
	if err != nil {
		return nil, err
	}
	key, err := createKey(d.Key(name))
	if err != nil {
		return nil, err
	}
	created, err := authority.Sign(template, key.Public(), valid)
	if err != nil {
		return nil, err
	}
	return created, addCertificate(d.Certificate(name), created)
}

// Files returns the paths of all certificates except the authorities'.
func (d Directory) Files() ([]string, error) {
	entries, err := os.ReadDir(string(d))
	var list []string
	for _, e := range entries {
		name, ok := strings.CutSuffix(e.Name(), certificateSuffix)
		if ok && name != "" && name != authorityName && !e.IsDir() {
			list = append(list, filepath.Join(string(d), e.Name()))
		}
	}
	return list, err
}

// defaultValidity is the validity of a renewed certificate if the old validity is unknown. longestValidity makes a
// certificate last as long as its authority, because Sign shortens it to that.
const defaultValidity, longestValidity = 365 * 24 * time.Hour, 100 * 365 * 24 * time.Hour

// renewedValidity returns the validity of a renewed certificate, which is normally that of the old one. If the
// authority's expiry had cut the old one short, its intended validity is unknown: the new one gets defaultValidity, or
// longestValidity if the old one lasted longer than that. A node's certificate that was cut short or lasted a year or
// more always gets longestValidity, because no node can renew its own.
func renewedValidity(old, authority *x509.Certificate) time.Duration {
	life := old.NotAfter.Sub(old.NotBefore) - clockSkew
	wasCut := !old.NotAfter.Before(authority.NotAfter)
	isNode := len(NamesIn(old, Cluster(old)).Nodes) > 0
	switch {
	case isNode && (wasCut || life >= defaultValidity), wasCut && life > defaultValidity:
		return longestValidity
	case wasCut:
		return defaultValidity
	}
	return life
}

// Renew replaces the certificate in a file with a new certificate for the same names. If valid is 0, renewedValidity
// decides. If newKey is set, Renew generates a new key. Otherwise it uses the key in the adjacent key file or, if the
// key is kept elsewhere, the old certificate's public key. The rest of the file is preserved.
//
// An authority is replaced because keys may be stolen, so the new authority signs no key of the old one: Renew then
// always generates a new key. If the key is kept elsewhere, it returns ErrKeyElsewhere unless newKey is set.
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
	issuer := SignedBy(old, trusted)
	switch {
	case old.IsCA:
		return nil, fmt.Errorf("%q %w", path, ErrNoLeaf)
	case issuer == nil:
		return nil, fmt.Errorf("%q %w in %q", path, ErrForeign, d.AuthorityFile())
	case valid == 0:
		valid = renewedValidity(old, issuer)
	}
	f, err := openPEM(path, 0o644)
	if err != nil {
		return nil, err
	}
	isReplaced := !issuer.Equal(authority.Certificate)
	if isReplaced && !newKey && f.isKeyElsewhere() {
		return nil, fmt.Errorf("%q %w", path, ErrKeyElsewhere)
	}
	public, err := f.keyForRenewal(old, newKey || isReplaced)
	if err != nil {
		return nil, err
	}
	template := RenewalTemplate(old)
	if isPublicKeyOf(public, old) { // a renewal must not give a deleted user's key to a later user of that name
		template.SerialNumber = serialAt(issuedAt(old))
	}
	created, err := authority.Sign(template, public, valid)
	if err != nil {
		return nil, err
	}
	f.setCertificate(old, created)
	if err := f.save(); err != nil {
		return nil, err
	}
	return created, f.updateKeyFile(old, created)
}

// updateKeyFile updates the key file next to a renewed certificate. It replaces a copy of the old certificate there,
// and also the old key if the new key is in f.
func (f *pemFile) updateKeyFile(old, created *x509.Certificate) error {
	keyFile, err := openPEM(keyPathOf(f.path), 0o600)
	if err != nil || keyFile.path == f.path {
		return nil // there is no separate key file to update
	}
	before := keyFile.text
	if slices.ContainsFunc(blocksOf(before), func(b locatedBlock) bool { return bytes.Equal(b.Bytes, old.Raw) }) {
		keyFile.setCertificate(old, created)
	}
	if key, err := readKey(keyFile.path); err == nil && isKeyOf(key, old) && !isKeyOf(key, created) {
		if key, err = readKey(f.path); err == nil {
			err = keyFile.setKey(key)
		}
		if err != nil {
			return err
		}
	}
	if bytes.Equal(before, keyFile.text) {
		return nil
	}
	return keyFile.save()
}

// isKeyElsewhere reports whether f has no key, and no adjacent key file either.
func (f *pemFile) isKeyElsewhere() bool {
	_, err := os.Stat(keyPathOf(f.path))
	return errors.Is(err, fs.ErrNotExist) && !slices.ContainsFunc(blocksOf(f.text), isKey)
}

// keyForRenewal returns the public key for the certificate that replaces old in f. A new key is stored where the old
// key was: in f, or else in the adjacent key file.
func (f *pemFile) keyForRenewal(old *x509.Certificate, newKey bool) (crypto.PublicKey, error) {
	hasKey := slices.ContainsFunc(blocksOf(f.text), isKey)
	if hasKey && !newKey {
		return old.PublicKey, nil
	}
	keyPath := keyPathOf(f.path)
	if hasKey {
		keyPath = f.path
	}
	key, err := readKey(keyPath)
	switch missing := errors.Is(err, fs.ErrNotExist); {
	case missing && !newKey:
		return old.PublicKey, nil
	case err != nil && !missing: // such as an encrypted key, which must not be overwritten
		return nil, err
	case !newKey:
		return key.Public(), nil
	case !hasKey:
		key, err = createKey(keyPath)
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

// SignedBy returns the authority in authorities that has signed cert, or nil.
func SignedBy(cert *x509.Certificate, authorities []*x509.Certificate) *x509.Certificate {
	i := slices.IndexFunc(authorities, func(a *x509.Certificate) bool { return cert.CheckSignatureFrom(a) == nil })
	if i < 0 {
		return nil
	}
	return authorities[i]
}
