package certs

import (
	"crypto"
	"crypto/tls"
	"errors"
	"path/filepath"
	"time"
)

// renewedShare is the part of its life, at the end, in which an operator's certificate is renewed: a month of a year.
const renewedShare = 12

// RenewOperator renews an operator's certificate that has expired or soon will, if the key of its authority is in the
// same directory. It reports whether it did. It leaves the certificate of a replaced authority alone, because the nodes
// may not trust the new one yet.
func RenewOperator(path string) (renewed bool, _ error) {
	list, err := Read(path)
	if err != nil {
		return false, nil // whoever uses the file reports that
	}
	old, d := list[0], Directory(filepath.Dir(path))
	if NamesIn(old, Cluster(old)).Operator == "" ||
		time.Until(old.NotAfter) > old.NotAfter.Sub(old.NotBefore)/renewedShare {
		return false, nil
	}
	signs, _, err := d.Authorities()
	if err != nil || old.CheckSignatureFrom(signs.Certificate) != nil ||
		!old.NotAfter.Before(signs.Certificate.NotAfter) {
		return false, nil
	}
	_, err = d.Renew(path, 0, false)
	return err == nil, err
}

// NewOperator returns an operator's certificate with a new key, which lasts as long as the authority. It writes no
// file. The authority and its key are in PEM.
func NewOperator(authorityPEM, keyPEM []byte, cluster, name string) (none tls.Certificate, _ error) {
	pair, err := tls.X509KeyPair(authorityPEM, keyPEM)
	template, nameErr := ForOperator(cluster, name)
	key, keyErr := NewKey()
	if err := errors.Join(err, nameErr, keyErr); err != nil {
		return none, err
	}
	authority := Authority{pair.Leaf, pair.PrivateKey.(crypto.Signer)} // as all keys of crypto/tls are
	made, err := authority.Sign(template, key.Public(), longestValid)
	if err != nil {
		return none, err
	}
	return tls.Certificate{Certificate: [][]byte{made.Raw}, PrivateKey: key, Leaf: made}, nil
}
