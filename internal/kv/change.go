package kv

import (
	"cmp"
	"strings"
	"sync/atomic"
	"unsafe"

	"github.com/cespare/xxhash/v2"
)

// change is one put or deletion of one key. Once its command has taken effect, only the location of its value may be
// modified, so the machine and all Views share it. It has 64 bytes, which is one cache line; text is a pointer because
// a string would take more.
//
// The value is in one of three places: directly after the key in text, if location is nil; in a memoryValue; or in a
// file on disk. create and mod are the revisions that created the key and that made this change.
type change struct {
	text      *byte // the key; while location is nil, the value follows it
	location  atomic.Pointer[Location]
	create    Revision
	mod       Revision
	version   uint64 // 0 for a deletion, which has only a key, mod and sub
	lease     LeaseID
	keySize   uint32
	valueSize uint32
	sub       uint32 // the index among the changes of its revision
	place     uint32 // the position in the queue of history (trail.go), while the change is in it
}

// keyOnly returns a change without a value. It shares the memory of key.
func keyOnly(key string) *change {
	return &change{text: unsafe.StringData(key), keySize: uint32(len(key))} // #nosec G103 -- never written to
}

// prefix returns the first n bytes of the text.
func (c *change) prefix(n uint32) string {
	return unsafe.String(c.text, n) // #nosec G103 -- n is at most the length of the string that text came from
}

// newChange copies a key and a value. If the value will move to a disk, it gets memory of its own.
func newChange[T string | []byte](key, value T, onDisk bool) *change {
	if onDisk {
		return keyOnly(concat(key, key[:0])).withValue(concat(value, value[:0]), 0)
	}
	c := keyOnly(concat(key, value))
	c.keySize, c.valueSize = uint32(len(key)), uint32(len(value))
	return c
}

// concat joins a and b with exactly one allocation. The arguments may be slices of a large message: a + b would keep
// that message alive if one of them is empty, and string(a) + string(b) would copy a slice twice.
func concat[T string | []byte](a, b T) string {
	var text strings.Builder // unlike make, it does not clear the memory first
	text.Grow(len(a) + len(b))
	for _, part := range [...]T{a, b} {
		switch part := any(part).(type) {
		case string:
			text.WriteString(part)
		case []byte:
			text.Write(part)
		}
	}
	return text.String()
}

// memoryValue is a value in memory, apart from its key. It implements Pack, the interface of whatever stores values.
type memoryValue struct {
	Location
	hash  atomic.Uint64 // replaces Location.Hash; 0 until it is needed
	text  string
	items int // if not 0, the value is known to be a JSON array of so many items
}

func (v *memoryValue) Load(*Location, int) string { return v.text }

// sum returns the value's hash. It is computed lazily, when the value is saved, so not in the learner's loop.
func (v *memoryValue) sum() uint64 {
	if v.hash.Load() == 0 {
		v.hash.Store(xxhash.Sum64String(v.text))
	}
	return v.hash.Load()
}

// withValue gives a new change its value, without copying it.
func (c *change) withValue(value string, items int) *change {
	if c.valueSize = uint32(len(value)); value != "" {
		v := &memoryValue{text: value, items: items}
		v.Location = Location{Pack: v}
		c.location.Store(&v.Location)
	}
	return c
}

// knownItems returns the cached length of the JSON array in the value, or 0 if the value must be parsed to tell.
func (c *change) knownItems() int {
	if at := c.Location(); at != nil {
		if v, ok := at.Pack.(*memoryValue); ok {
			return v.items
		}
	}
	return 0
}

// reuseValue returns a change that shares the key and the value of old. It does not copy them, because a short command
// may keep many large values.
func reuseValue(old *change) *change {
	c := &change{text: old.text, keySize: old.keySize, valueSize: old.valueSize}
	c.location.Store(old.Location())
	return c
}

func (c *change) deleted() bool { return c.version == 0 }

func (c *change) key() string { return c.prefix(c.keySize) }

// Value returns the value. It may read a disk, and panics with a *MissingError if the value is damaged.
func (c *change) Value() string {
	if at := c.Location(); at != nil && c.valueSize > 0 {
		value := at.Pack.Load(at, int(c.valueSize))
		if value == "" {
			panic(&MissingError{c})
		}
		return value
	}
	return c.valueInMemory()
}

func (c *change) valueInMemory() string { return c.prefix(c.keySize + c.valueSize)[c.keySize:] }

// withoutValue is like keyValue, but leaves the value empty.
func (c *change) withoutValue() KeyValue {
	return KeyValue{c.key(), "", c.create, c.mod, c.version, c.lease}
}

func (c *change) keyValue() KeyValue {
	return KeyValue{c.key(), c.Value(), c.create, c.mod, c.version, c.lease}
}

// Len returns the bytes of the key and the value.
func (c *change) Len() int { return int(c.keySize) + int(c.valueSize) }

// changeOverhead is the number of bytes that a change adds to storedBytes, besides its key and value.
const changeOverhead = 64

func (c *change) size() int { return c.Len() + changeOverhead }

// Compare orders changes by key and revision.
func (c *change) Compare(other *change) int {
	return cmp.Or(strings.Compare(c.key(), other.key()), cmp.Compare(c.mod, other.mod))
}

// Head returns all fields of the change except its value.
func (c *change) Head() Head {
	h := Head{Key: c.key(), Create: c.create, Mod: c.mod, Version: c.version, Lease: c.lease, Sub: c.sub,
		Size: c.valueSize}
	if at := c.Location(); at != nil {
		h.Hash = at.Hash
		if held, ok := at.Pack.(*memoryValue); ok {
			h.Hash = held.sum()
		}
	} else if c.valueSize > 0 {
		h.Hash = xxhash.Sum64String(c.Value())
	}
	return h
}

// Location returns where the value is, or nil if it is with the key. Several changes may share a location.
func (c *change) Location() *Location { return c.location.Load() }

// Move makes all Views read the value from another place. Any goroutine may call it.
func (c *change) Move(to *Location) { c.location.Store(to) }
