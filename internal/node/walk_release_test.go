//go:build release

package node_test

import (
	"bytes"
	"path"
	"testing"
)

// The test flips bits in each byte of an acceptor's files, and restarts the acceptor. The acceptor must answer as
// before, or be mute.
func TestWalkAnyFlippedByte(t *testing.T) {
	t.Parallel()
	w := newDamageFixture(t)
	disk, mute, same := w.disk(t), 0, 0
	for name, content := range w.files {
		for at := 0; at < len(content); at += stride {
			masks := []byte{0x01, 0x80, 0xff, content[at]}
			if content[at] == 0 {
				masks = masks[at%3:][:1] // most bytes are zero; try only one mask for them
			}
			for _, mask := range masks {
				flipped := bytes.Clone(content)
				flipped[at] ^= mask
				if w.checkSameOrMute(t, w.restartWith(t, disk, name, flipped), "byte %d of %s xor %#x", at,
					path.Base(name), mask) {
					mute++
				} else {
					same++
				}
			}
		}
	}
	t.Logf("%d flips: %d times mute, %d times the same acceptor", mute+same, mute, same)
}
