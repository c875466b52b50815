package kv

import (
	"errors"
	"fmt"

	"paxos/internal/base/codec"
	"paxos/internal/base/trees"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// Importer builds a state from the keys, leases and users of another store with the same model, such as etcd. The state
// has no history. A new cluster begins with the result of View.Successor of that state.
type Importer struct {
	view  *View
	Spill Spill // if not nil, Put passes each value to Spill, which may store it elsewhere
}

// NewImporter returns an importer of an empty state. The state has the newest cluster version that this program can
// read, paxos.Reads.
func NewImporter() *Importer {
	i := &Importer{view: new(newView())}
	i.view.log.SetHeader(&rsm.Header{Version: paxos.Reads, Applied: 1}, &codec.Reader{})
	return i
}

// Grant adds a lease that ends after remaining, unless it is renewed. Call it before Put.
func (i *Importer) Grant(id LeaseID, ttl, remaining paxos.LogTime) error {
	l, fail := i.view.grant(id, ttl, byGrant)
	if fail != nil {
		return errors.New(fail.Detail)
	}
	i.view.setLease(&lease{id: l.id, ttl: ttl, due: min(remaining, ttl)})
	return nil
}

// Put sets a key with its revisions. It replaces an earlier Put of the same key.
func (i *Importer) Put(k KeyValue) error {
	c := newChange(k.Key, k.Value, i.view.onDisk)
	c.create, c.mod, c.version, c.lease = k.Create, k.Mod, k.Version, k.Lease
	if c.deleted() || !c.isConsistent() {
		return fmt.Errorf("version %d of a key cannot have the revisions %d and %d", k.Version, k.Create, k.Mod)
	}
	if err := i.Spill.offer(c); err != nil {
		return err
	}
	trees.Of(i.view.keys).Set(keyEntryOf(c))
	return nil
}

// Mod returns the revision with which Put has set a key, or 0.
func (i *Importer) Mod(key string) Revision {
	if c := i.view.get(key); c != nil {
		return c.mod
	}
	return 0
}

// Delete removes a key that Put has set.
func (i *Importer) Delete(key string) { trees.Of(i.view.keys).Delete(keyPivot(key)) }

// ChangeUsers applies a command that changes users or roles, such as AddUser.
func (i *Importer) ChangeUsers(command any) error {
	c := command.(userCommand)
	if err := c.check(); err != nil {
		return err
	}
	if fail := i.view.changeUsers(c); fail != nil {
		return errors.New(fail.Detail)
	}
	return nil
}

// Finish returns the state at a revision, which must not be below that of any key. Keys whose lease was not granted
// lose it; orphans is their number. The importer must not be used afterwards.
func (i *Importer) Finish(revision Revision) (_ *View, orphans int) {
	v := i.view
	v.revision, v.compacted = revision, revision
	trees.Of(v.keys).Scan(func(p keyEntry) bool {
		if v.addKey(p.change); p.lease != 0 && v.lease(p.lease) == nil {
			trees.Of(v.attached).Delete(attachment{p.lease, p.key()})
			p.lease = 0
			orphans++
		}
		return true
	})
	v.recountQuotas()
	return v.freeze(), orphans
}
