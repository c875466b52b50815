package certs

import (
	"crypto"
	"crypto/tls"
	"errors"
	"path/filepath"
	"time"
)

// An operator's certificate is renewed in the last 1/renewalDivisor of its life, such as the last month of a year.
const renewalDivisor = 12

// RenewOperator renews an operator's certificate that has expired or soon will, if the key of its authority is in the
// same directory. It reports whether it did. It leaves the certificate of a replaced authority alone, because the nodes
// may not trust the new one yet.
func RenewOperator(path string) (renewed bool, _ error) {
	list, err := Read(path)
	if err != nil {
		return false, nil // the caller reports this error when it uses the file
	}
	old, d := list[0], Directory(filepath.Dir(path))
	if NamesIn(old, Cluster(old)).Operator == "" ||
		time.Until(old.NotAfter) > old.NotAfter.Sub(old.NotBefore)/renewalDivisor {
		return false, nil
	}
	signer, _, err := d.Authorities()
	if err != nil || old.CheckSignatureFrom(signer.Certificate) != nil ||
		!old.NotAfter.Before(signer.Certificate.NotAfter) {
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
	authority := Authority{pair.Leaf, pair.PrivateKey.(crypto.Signer)} // all keys of crypto/tls are signers
	created, err := authority.Sign(template, key.Public(), longestValidity)
	if err != nil {
		return none, err
	}
	return tls.Certificate{Certificate: [][]byte{created.Raw}, PrivateKey: key, Leaf: created}, nil
}
