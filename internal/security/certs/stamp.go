package certs

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/binary"
	"encoding/hex"
	"math/big"
	"time"
)

// Stamp tells one certificate of a user from another, so that the store can refuse it. The zero value stands for no
// certificate of a user.
type Stamp struct {
	Key    [16]byte // a hash of the public key
	Issued uint64   // when the key was first certified, as a Unix time in milliseconds
}

// String returns the form in which a node passes a stamp on. It is "" for the zero value.
func (s Stamp) String() string {
	if s == (Stamp{}) {
		return ""
	}
	return hex.EncodeToString(binary.BigEndian.AppendUint64(s.Key[:], s.Issued))
}

// ParseStamp is the inverse of Stamp.String. It returns the zero value for any other text.
func ParseStamp(text string) (s Stamp) {
	if b, err := hex.DecodeString(text); err == nil && len(b) == len(s.Key)+8 {
		s.Issued = binary.BigEndian.Uint64(b[copy(s.Key[:], b):])
	}
	return s
}

func stampOf(c *x509.Certificate) Stamp {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return Stamp{Key: [16]byte(sum[:]), Issued: uint64(max(issuedAt(c).UnixMilli(), 0))}
}

// A serial number of this package has 20 bytes: serialMark, the Stamp's time in 8 bytes, and random bytes. NotBefore
// cannot tell that time: it has whole seconds, does not say whether it was backdated, and changes with each renewal.
const serialMark, serialBytes = "pax1", 20

// serialAt returns a new serial number for a key that was first certified at this time.
func serialAt(issued time.Time) *big.Int {
	b := make([]byte, serialBytes)
	_, _ = rand.Read(b) // never fails (crypto/rand)
	binary.BigEndian.PutUint64(b[copy(b, serialMark):], uint64(issued.UnixMilli()))
	return new(big.Int).SetBytes(b)
}

// issuedAt returns the time in a serial number of serialAt. For any other certificate it returns NotBefore.
func issuedAt(c *x509.Certificate) time.Time {
	if b, isOurs := bytes.CutPrefix(c.SerialNumber.Bytes(), []byte(serialMark)); isOurs &&
		len(b) == serialBytes-len(serialMark) {
		return time.UnixMilli(int64(binary.BigEndian.Uint64(b)))
	}
	return c.NotBefore
}
