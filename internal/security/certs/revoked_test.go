package certs

import (
	"crypto/x509"
	"math/big"
	"os"
	"testing"
)

// version1 is what openssl ca -gencrl writes without a crlnumber.
const version1 = `-----BEGIN X509 CRL-----
MIIBgDBqMA0GCSqGSIb3DQEBCwUAMBIxEDAOBgNVBAMTB2V0Y2QtY2EXDTI3MDEw
MTE2NTIxM1oXDTI3MDEwMjE2NTIxM1owJzAlAhQ1vTN+kw+57XxDlxumXXYPGaKf
gRcNMjcwMTAxMTY1MjEzWjANBgkqhkiG9w0BAQsFAAOCAQEAlU9QDUitern4XW/c
F4ceTOB0/WDnlTJi9uwsxlrNtbiWpbCECm+bjh8AB6WuhKyJVw+fuoTgH287Pu9e
Krnx/T8XWOemouBPcn8bnuXgW0usMcBEtjtFlsflCpbJcXwkCi/lkJjeJ9n85NPY
Zz9Z8sBDaAPAWRV96mZX4wFsD93DeOKunsmmSFimq2Iry9BzxPGFQRlEqheNE8zV
DtgYmTVZ1veWwdeTDXODnprfOhrUkvf++1sG/F/meldEgZ9ze7AlcQTHs8Hocymn
lanPQYLgP6Q7kOi3w9bHtUT74w/ivJ8WXCs7L98M1TWdHW1GKe8ZQ07puWT1bNDz
kMXJOw==
-----END X509 CRL-----
`

func TestReadRevokedAcceptsVersion1(t *testing.T) {
	file := t.TempDir() + "/crl"
	if err := os.WriteFile(file, []byte(version1), 0o600); err != nil {
		t.Fatal(err)
	}
	serial, _ := new(big.Int).SetString("35BD337E930FB9ED7C43971BA65D760F19A29F81", 16)
	if revoked, err := ReadRevoked(file); err != nil || !revoked.Has(&x509.Certificate{SerialNumber: serial}) {
		t.Errorf("got %v, %v", revoked, err)
	}
}
