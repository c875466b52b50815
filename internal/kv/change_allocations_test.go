package kv

import "testing"

// newChange allocates the record of a put, and one string (its text) for the key and the value together.
func TestNewChangeCopiesItsTextOnce(t *testing.T) {
	var c *change
	key, value := make([]byte, 40), make([]byte, 256)
	if n := testing.AllocsPerRun(100, func() { c = newChange(key, value, false) }); n > 2 {
		t.Errorf("%v allocations for a change and its text of %d bytes", n, c.Len())
	}
}
