package certs

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"

	"paxos/internal/newfile"
)

const (
	certificateType = "CERTIFICATE"
	keyType         = "PRIVATE KEY"
)

// ErrNotPEM means that a file has no certificate, or no key, that can be read.
var ErrNotPEM = errors.New("cannot be read")

// Read reads all certificates of a PEM file; there is at least one.
func Read(path string) ([]*x509.Certificate, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var list []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != certificateType {
			continue
		}
		one, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("a certificate in %q %w: %w", path, ErrNotPEM, err)
		}
		list = append(list, one)
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("%q %w as a certificate: it has no BEGIN CERTIFICATE of PEM", path, ErrNotPEM)
	}
	return list, nil
}

func write(path string, list ...*x509.Certificate) error {
	var text []byte
	for _, one := range list {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: certificateType, Bytes: one.Raw})...)
	}
	return newfile.Write(path, text, 0o644)
}

func readKey(path string) (crypto.Signer, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	block, _ := pem.Decode(text)
	if block == nil || block.Type != keyType {
		return nil, fmt.Errorf("%q %w as a key: it does not begin with BEGIN %s, as PKCS #8 in PEM does",
			path, ErrNotPEM, keyType)
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("the key in %q %w", path, ErrNotPEM) // the error may quote the key
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("the key in %q %w: it does not sign", path, ErrNotPEM)
	}
	return signer, nil
}

// writeKey writes a key that only the file's owner can read.
func writeKey(path string, key crypto.Signer) error {
	raw, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return newfile.Write(path, pem.EncodeToMemory(&pem.Block{Type: keyType, Bytes: raw}), 0o600)
}
