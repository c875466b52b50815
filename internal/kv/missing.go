package kv

import (
	"errors"
	"fmt"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// A value on disk can be damaged. Code that needs it then panics with a *MissingError, and never goes on with other
// bytes. Machine.Apply, View.WriteTo, Loads.Load and the methods named Read return that error. Wrap any other read of a
// state on disk in Repairing.

// MissingError reports that no intact copy of a value is available. It wraps paxos.ErrMissingValue.
type MissingError struct{ Change *Change }

func (e *MissingError) Error() string {
	return fmt.Sprintf("the value of %.200q at revision %d is damaged, and no intact copy was found", e.Change.key(),
		e.Change.mod)
}

func (e *MissingError) Unwrap() error { return paxos.ErrMissingValue }

// Repairer is a Pack that can get a damaged value from elsewhere.
type Repairer interface {
	// Repair reports whether Load now returns the value. It may wait for the network.
	Repair(*Change) bool
}

// Repair waits for an intact copy of the value, and reports whether it arrived.
func (e *MissingError) Repair() bool {
	r, ok := e.Change.Location().Pack.(Repairer)
	return ok && r.Repair(e.Change)
}

// Catch, when deferred, stores the *MissingError of a panic in *err.
func Catch(err *error) {
	switch cause := recover().(type) {
	case nil:
	case *MissingError:
		*err = cause
	default:
		panic(cause)
	}
}

func tryRead(read func()) (err error) {
	defer Catch(&err)
	read()
	return nil
}

// Repairing calls read, and calls it again after the repair of each value that it misses. It returns a *MissingError if
// a repair fails. It may wait for the network, so a node's loop must not call it.
func Repairing(read func()) error {
	var repaired map[*change]bool
	for {
		err := tryRead(read)
		missing, ok := errors.AsType[*MissingError](err)
		if !ok || repaired[missing.Change] || !missing.Repair() {
			return err
		}
		if repaired == nil {
			repaired = map[*change]bool{}
		}
		repaired[missing.Change] = true
	}
}

// Read is like Value, but repairs a damaged value, or else returns a *MissingError.
func (c *change) Read() (string, error) {
	if c.Location() == nil {
		return c.valueInMemory(), nil
	}
	return c.readFromPack()
}

func (c *change) readFromPack() (value string, err error) {
	err = Repairing(func() { value = c.Value() })
	return value, err
}

// Hole returns the location of a lost value, of which only the hash is known.
func Hole(hash uint64) *Location { return &Location{Pack: hole{}, Hash: hash} }

type hole struct{}

func (hole) Load(*Location, int) string { return "" }

// IsHole reports whether the change's location is a Hole.
func (c *change) IsHole() bool {
	at := c.Location()
	return at != nil && c.valueSize > 0 && at.Pack == hole{}
}

// Shows reports whether the key of c still has the value of c, that is, whether both are at the same location on disk.
func (v *View) Shows(c *Change) bool {
	now := v.get(c.key())
	return now != nil && now.Location() == c.Location()
}

// CopyOf returns the value that a key had at a revision, for a learner whose own copy is damaged. It returns "" unless
// it has an intact value with that hash. It does not ask for a repair itself.
func (v *View) CopyOf(key string, revision Revision, hash uint64) string {
	for _, c := range []*change{v.get(key), v.at(key, revision)} {
		var value string
		if c != nil && c.Head().Hash == hash && tryRead(func() { value = c.Value() }) == nil {
			return value
		}
	}
	return ""
}

// WithoutKeys returns the state without some keys, and without any history. Only a new cluster may begin with it.
func (v *View) WithoutKeys(keys []string) *View {
	next := v.thaw()
	for _, key := range keys {
		next.remove(next.get(key))
	}
	next.endRevision()
	next.revision++ // compacting keeps the changes of the compacted revision itself, so go one revision further
	next.compacted = next.revision
	next.sweep(unlimited)
	next.recountQuotas()
	return next.freeze()
}

// EachPut visits the values that the commands of a slot would put, in any branch, or append to the log of values
// (values.go).
func EachPut(slot paxos.Slot, value *paxos.Value, visit func(key, value string)) {
	for i, c := range value.Commands {
		_, body := withoutUser(c.Body)
		if !isBundle(body) {
			eachPut(body, valueKey(slot, uint32(i)), visit)
			continue
		}
		r := codec.NewReader(body[2:])
		eachPart(&r, nil, func(p part, puts []plainPut) []plainPut {
			eachPut(p.body, "", visit)
			return puts[:0]
		})
	}
}

// eachPut visits the values that one command would put. A value that the command appends to the log of values is
// visited under sentKey.
func eachPut(body []byte, sentKey string, visit func(key, value string)) {
	command, _ := decode(body) // a malformed command puts nothing
	switch c := command.(type) {
	case appendValue:
		visit(sentKey, string(c))
	case Flat:
		c.Txn.eachPut(visit)
	case Txn:
		c.eachPut(visit)
	}
}

func (t *Txn) eachPut(visit func(key, value string)) {
	for _, ops := range [][]Op{t.Then, t.Else} {
		for _, o := range ops {
			if o.Put != nil {
				visit(o.Put.Key, o.Put.Value)
			} else if o.Txn != nil {
				o.Txn.eachPut(visit)
			}
		}
	}
}
