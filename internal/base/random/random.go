// Package random makes ids from the operating system's generator, so that even cloned processes get different ones.
package random

import (
	"crypto/rand"
	"encoding/binary"
)

// Fill fills b with random bytes.
func Fill(b []byte) { _, _ = rand.Read(b) } // it never fails

// ID returns a random number that is not zero.
func ID() uint64 {
	var b [8]byte
	Fill(b[:])
	return max(binary.BigEndian.Uint64(b[:]), 1)
}
