package certs

import (
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// An authority is replaced in three steps: Replace adds the new one, Renew moves each certificate to it, and Forget
// removes the old one.

// Replace creates a new authority, which signs from now on. The old authorities stay trusted.
func (d Directory) Replace(valid time.Duration) (*Authority, error) {
	old, _, err := d.Authorities()
	if err != nil {
		return nil, err
	}
	key, err := NewKey()
	if err != nil {
		return nil, err
	}
	created, err := NewAuthority(cmp.Or(Cluster(old.Certificate), DefaultCluster), key, valid)
	if err != nil {
		return nil, err
	}
	// Write the certificate before the key, so that the old authority still signs after a crash in between.
	if err := addCertificate(d.AuthorityFile(), created.Certificate); err != nil {
		return nil, err
	}
	return created, writeKey(d.Key(authorityName), key)
}

// Forget removes the authorities that no longer sign from ca.crt, and returns them. It fails with ErrNeeded if one of
// them has signed an unexpired certificate in the directory.
func (d Directory) Forget() (removed []*x509.Certificate, err error) {
	signer, trusted, err := d.Authorities()
	if err != nil {
		return nil, err
	}
	removed = slices.DeleteFunc(slices.Clone(trusted), signer.Certificate.Equal)
	if len(removed) == 0 {
		return nil, nil
	}
	files, err := d.filesSignedBy(removed)
	if err != nil {
		return nil, err
	}
	if len(files) > 0 {
		for i, path := range files {
			files[i] = strconv.Quote(path)
		}
		return nil, fmt.Errorf("the old authority %w by %s", ErrNeeded, strings.Join(files, ", "))
	}
	f, err := openPEM(d.AuthorityFile(), 0o644)
	if err != nil {
		return nil, err
	}
	for _, cert := range removed {
		f.setCertificate(cert, nil)
	}
	return removed, f.save()
}

// AwaitsRenewals reports whether Replace was the last step: the signing authority is valid and has signed no
// certificate in the directory yet, while another authority has.
func (d Directory) AwaitsRenewals() (bool, error) {
	signer, trusted, err := d.Authorities()
	if err != nil {
		return false, err
	}
	all, err := d.filesSignedBy(trusted)
	if err != nil {
		return false, err
	}
	renewed, err := d.filesSignedBy([]*x509.Certificate{signer.Certificate})
	return len(all) > 0 && len(renewed) == 0 && time.Now().Before(signer.Certificate.NotAfter), err
}

// filesSignedBy returns the paths of the unexpired certificates that one of the authorities has signed.
func (d Directory) filesSignedBy(authorities []*x509.Certificate) (signed []string, _ error) {
	files, err := d.Files()
	if err != nil {
		return nil, err
	}
	for _, path := range files {
		list, err := Read(path)
		if err != nil {
			return nil, err
		}
		if SignedBy(list[0], authorities) != nil && time.Now().Before(list[0].NotAfter) {
			signed = append(signed, path)
		}
	}
	return signed, nil
}
