package certs

import (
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
	Issued uint64   // the Unix time in milliseconds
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

// serialRandomBytes is the length of the random end of a serial number.
const serialRandomBytes = 12

// serialAt returns a serial number that begins with the time of issue in milliseconds. NotBefore cannot tell that time:
// it has whole seconds, and it does not say whether it was backdated.
func serialAt(now time.Time) *big.Int {
	b := make([]byte, 8+serialRandomBytes)
	binary.BigEndian.PutUint64(b, uint64(now.UnixMilli()))
	_, _ = rand.Read(b[8:]) // never fails (crypto/rand)
	return new(big.Int).SetBytes(b)
}

// issuedAt returns the time in a serial number of serialAt. For any other certificate it returns NotBefore, which errs
// on the early side.
func issuedAt(c *x509.Certificate) time.Time {
	if millis := new(big.Int).Rsh(c.SerialNumber, 8*serialRandomBytes); millis.IsInt64() {
		if at := time.UnixMilli(millis.Int64()); at.Add(-clockSkew).Unix() == c.NotBefore.Unix() {
			return at
		}
	}
	return c.NotBefore
}
