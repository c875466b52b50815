package certs

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"paxos/internal/base/newfile"
)

const (
	certificateType = "CERTIFICATE"
	keyType         = "PRIVATE KEY"
)

// ErrNotPEM means that a file has no readable certificate or key.
var ErrNotPEM = errors.New("cannot be read")

// errNoKey means that a file has no block with a private key.
var errNoKey = errors.New("it has no BEGIN " + keyType + " line")

// ReadPEM returns the text of a PEM file without byte order marks. It refuses a file in DER or UTF-16, and says how to
// convert it.
func ReadPEM(path string) ([]byte, error) {
	text, err := os.ReadFile(path)
	switch {
	case err != nil:
		return nil, err
	case len(text) > 1 && text[0] == 0x30 && !bytes.Contains(text, []byte("-----BEGIN")): // a SEQUENCE of ASN.1
		return nil, fmt.Errorf("%q %w: it is in DER or PKCS #12, not PEM; convert it with "+
			"openssl x509, pkey or pkcs12", path, ErrNotPEM)
	case bytes.Contains(text, []byte("-\x00-\x00-\x00")):
		return nil, fmt.Errorf("%q %w: it is UTF-16; save it as UTF-8", path, ErrNotPEM)
	}
	return bytes.ReplaceAll(text, []byte("\ufeff"), nil), nil
}

// locatedBlock is a PEM block with its byte range in the text.
type locatedBlock struct {
	*pem.Block
	from, to int
}

func blocksOf(text []byte) (list []locatedBlock) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		to := len(text) - len(rest)
		list = append(list, locatedBlock{block, bytes.LastIndex(text[:to], []byte("-----BEGIN")), to})
	}
	return list
}

func isKey(b locatedBlock) bool { return strings.HasSuffix(b.Type, keyType) }

// Read returns all certificates in a PEM file. It fails if there is none.
func Read(path string) ([]*x509.Certificate, error) {
	text, err := ReadPEM(path)
	if err != nil {
		return nil, err
	}
	var list []*x509.Certificate
	for _, block := range blocksOf(text) {
		if block.Type != certificateType {
			continue
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("a certificate in %q %w: %w", path, ErrNotPEM, err)
		}
		list = append(list, cert)
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("%q %w as a certificate: it has no BEGIN CERTIFICATE line", path, ErrNotPEM)
	}
	return list, nil
}

// readKey reads the first private key of a PEM file.
func readKey(path string) (crypto.Signer, error) {
	text, err := ReadPEM(path)
	if err != nil {
		return nil, err
	}
	blocks := blocksOf(text)
	at := slices.IndexFunc(blocks, isKey)
	if at < 0 {
		return nil, fmt.Errorf("%q %w as a key: %w", path, ErrNotPEM, errNoKey)
	}
	block := blocks[at]
	if strings.Contains(block.Type+block.Headers["Proc-Type"], "ENCRYPTED") {
		return nil, fmt.Errorf("the key in %q %w: it is encrypted; to decrypt it, run: "+
			"openssl pkey -in FILE", path, ErrNotPEM)
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		key, err = x509.ParseECPrivateKey(block.Bytes)
	}
	if err != nil {
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	}
	if signer, ok := key.(crypto.Signer); ok && err == nil {
		return signer, nil
	}
	return nil, fmt.Errorf("the key in %q %w", path, ErrNotPEM) // the parser's error may quote the key
}

// Pool returns the certificates of a PEM file, as authorities.
func Pool(path string) (*x509.CertPool, error) {
	text, err := ReadPEM(path)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, fmt.Errorf("%q has no certificate of an authority in PEM", path)
	}
	return pool, nil
}

// WithKey combines a chain of certificates with the key of its first certificate, which it reads from a PEM file.
func WithKey(chain []*x509.Certificate, keyPath string) (tls.Certificate, error) {
	key, err := readKey(keyPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	if !isKeyOf(key, chain[0]) {
		return tls.Certificate{}, fmt.Errorf("%q is not the key of the certificate", keyPath)
	}
	pair := tls.Certificate{PrivateKey: key, Leaf: chain[0]}
	for _, cert := range chain {
		pair.Certificate = append(pair.Certificate, cert.Raw)
	}
	return pair, nil
}

// AlwaysPresent makes a client send the certificate in config, if there is one, to every server that asks for one. It
// returns config. By default crypto/tls omits a certificate whose authority the server does not list, and the client
// silently becomes anonymous.
func AlwaysPresent(config *tls.Config) *tls.Config {
	if len(config.Certificates) > 0 {
		cert := &config.Certificates[0]
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return cert, nil }
	}
	return config
}

// pemFile is a PEM file that is being changed. All text outside the changed blocks stays as it is: a user's file may
// hold a certificate, its chain, its key and comments.
type pemFile struct {
	path string
	text []byte
	mode fs.FileMode
}

// openPEM reads a file. A missing file counts as empty, and is later created with mode.
func openPEM(path string, mode fs.FileMode) (*pemFile, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return &pemFile{path: path, mode: mode}, nil
	} else if err != nil {
		return nil, err
	}
	text, err := ReadPEM(path)
	return &pemFile{path, text, info.Mode().Perm()}, err
}

// replace replaces the first block that matches with text. If no block matches, it prepends text.
func (f *pemFile) replace(matches func(locatedBlock) bool, text []byte) {
	var old locatedBlock
	if blocks := blocksOf(f.text); slices.ContainsFunc(blocks, matches) {
		old = blocks[slices.IndexFunc(blocks, matches)]
	}
	f.text = slices.Concat(f.text[:old.from], text, f.text[old.to:])
}

// setCertificate replaces the certificate old with next. If old is nil it adds next, and if next is nil it removes old.
func (f *pemFile) setCertificate(old, next *x509.Certificate) {
	var text []byte
	if next != nil {
		text = pem.EncodeToMemory(&pem.Block{Type: certificateType, Bytes: next.Raw})
	}
	f.replace(func(b locatedBlock) bool { return old != nil && bytes.Equal(b.Bytes, old.Raw) }, text)
}

// setKey replaces the first private key, or adds one.
func (f *pemFile) setKey(key crypto.Signer) error {
	raw, err := x509.MarshalPKCS8PrivateKey(key)
	if err == nil {
		f.replace(isKey, pem.EncodeToMemory(&pem.Block{Type: keyType, Bytes: raw}))
	}
	return err
}

func (f *pemFile) save() error { return newfile.Write(f.path, f.text, f.mode) }

// addCertificate puts a certificate at the beginning of a file.
func addCertificate(path string, c *x509.Certificate) error {
	f, err := openPEM(path, 0o644)
	if err != nil {
		return err
	}
	f.setCertificate(nil, c)
	return f.save()
}

// writeKey replaces the key in a file. Only the owner can read a new file.
func writeKey(path string, key crypto.Signer) error {
	f, err := openPEM(path, 0o600)
	if err == nil {
		err = f.setKey(key)
	}
	if err != nil {
		return err
	}
	return f.save()
}
