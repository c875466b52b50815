package kv

// Loads lets a reader learn the size of a result before its values are read from disk:
//
//	var loads kv.Loads
//	result, fail := view.Deferring(&loads).Range(r)
//	reserve(loads.Bytes())
//	err := loads.Load()
//
// Until Load, the result's values are empty, and its lists must not be copied. A state in memory shares its values with
// the result at once, and leaves Loads empty.
type Loads struct {
	// Reserve, unless it is nil, is called before a read loads values to compare or sort them. It receives the bytes
	// that the read will then hold. If it returns false, the read fails with FailResult.
	Reserve func(bytes int) bool

	pending       []pendingLoad
	sorted        int  // bytes that were loaded for sorting
	reserveFailed bool // Reserve has returned false
}

type pendingLoad struct {
	from *change
	to   *string
}

// Deferring returns a view whose ranges, events and queues leave all disk reads to l.Load.
func (u UserView) Deferring(l *Loads) UserView {
	if u.view.onDisk {
		u.deferred = l
	}
	return u
}

// OnDisk reports whether the state keeps its values on disk.
func (u UserView) OnDisk() bool { return u.view.onDisk }

// set stores the value of a change: at once if l is nil, and otherwise in Load.
func (l *Loads) set(to *string, from *change) {
	if l == nil {
		*to = from.Value()
		return
	}
	l.pending = append(l.pending, pendingLoad{from, to})
}

// mayHold reports whether a read may load this many bytes now.
func (l *Loads) mayHold(bytes int) bool {
	if l == nil || l.Reserve == nil {
		return true
	}
	l.reserveFailed = l.reserveFailed || !l.Reserve(l.sorted+bytes)
	return !l.reserveFailed
}

// Bytes returns how many bytes Load will allocate, at most.
func (l *Loads) Bytes() (n int64) {
	for _, p := range l.pending {
		n += int64(p.from.valueSize)
	}
	return n
}

// Shorten cuts a result down to a page. Each item of the result must have one value. Shorten returns how many of the
// first items have values that fit into bytes, and Load skips all others. The first item always fits.
func (l *Loads) Shorten(items int, bytes int64) int {
	for i, p := range l.pending {
		if bytes -= int64(p.from.valueSize); i == items || bytes < 0 && i > 0 {
			l.pending = l.pending[:i]
			return i
		}
	}
	return items
}

// Load reads the values into the result, and repairs the damaged ones. After a *MissingError the result is useless.
func (l *Loads) Load() (err error) {
	for _, p := range l.pending {
		if *p.to, err = p.from.Read(); err != nil {
			return err
		}
	}
	l.pending = nil
	return nil
}

// Stored is a key and its value, which may be on disk. Any goroutine may use it, even after the key has changed.
type Stored struct{ c *change }

// Exists reports whether there is such a key.
func (s Stored) Exists() bool { return s.c != nil }

// Len returns the bytes of the value.
func (s Stored) Len() int {
	if s.c == nil {
		return 0
	}
	return int(s.c.valueSize)
}

// Load returns the key with its value, or the zero KeyValue if the key does not exist.
func (s Stored) Load() KeyValue {
	if s.c == nil {
		return KeyValue{}
	}
	return s.c.keyValue()
}

// Read is like Load, but repairs a damaged value, or else returns a *MissingError.
func (s Stored) Read() (k KeyValue, err error) {
	if s.c != nil {
		k = s.c.withoutValue()
		k.Value, err = s.c.Read()
	}
	return k, err
}

// Peek is like Read, but does not wait for a repair.
func (s Stored) Peek() (k KeyValue, err error) {
	defer Catch(&err)
	return s.Load(), nil
}

// Find is like Get, but never reads a disk.
func (u UserView) Find(key string) (Stored, *Failure) {
	if fail := u.caller.checkAccess(MayRead, Span{Key: key}); fail != nil {
		return Stored{}, fail
	}
	return Stored{u.view.get(key)}, nil
}
