package consul

import (
	"context"
	"slices"

	"paxos/internal/base/budget"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/catalog"
	"paxos/paxos"
)

// decodedCatalog is the catalog's keys in decoded form. Reads share it, so nobody may change it.
type decodedCatalog struct {
	version  catalogVersion
	revision kv.Revision // a revision at which the store had these keys
	bytes    int64       // of the keys

	table     *catalog.Table
	nodes     []catalog.Node      // sorted by name
	instances []*catalog.Instance // sorted by node and ID
	unhealthy []*catalog.Instance // the instances that are not passing, in the same order
}

// catalogVersion identifies the contents of the whole catalog. If two states have the same newest mod revision, then
// the later one has no key that the earlier one lacks. If they also have as many keys, they are equal.
type catalogVersion struct {
	cluster paxos.ClusterID
	newest  kv.Revision
	keys    int
}

// readDecoded returns the route's part of the catalog, and the index of the answer. Reading the whole catalog costs far
// more than most answers need, and decoding it twenty times as much again. So the server keeps its last result, and a
// read first asks a learner whether that is still current.
func (c *catalogRead) readDecoded(ctx context.Context) (*decodedCatalog, kv.Revision, error) {
	if last := c.lastDecoded(); last != nil && c.minIndex == 0 {
		if revision, err := c.confirm(ctx, last); revision != 0 || err != nil {
			return last, revision, err
		}
	}
	found, err := c.read(ctx)
	if err != nil {
		return nil, 0, err
	}
	return c.decode(found), found.index, nil
}

// isWhole reports whether the read covers all services.
func (c *catalogRead) isWhole() bool { return len(c.spans) == 1 && c.spans[0] == catalog.Span("") }

// lastDecoded returns the catalog that the server keeps, or nil if this read cannot use it.
func (c *catalogRead) lastDecoded() *decodedCatalog {
	last := c.server.lastCatalog.Load()
	if last == nil || !c.isWhole() || last.version.cluster != c.server.Status().Cluster {
		return nil
	}
	return last
}

// confirm returns the store's revision if the history shows no change of the catalog since last, and otherwise 0. The
// learner checks the freshness and the caller's rights as it does for a read of the keys.
func (c *catalogRead) confirm(ctx context.Context, last *decodedCatalog) (kv.Revision, error) {
	if c.server.Store.Revision() > last.revision+kv.Revision(last.version.keys) {
		return 0, nil // the keys are fewer than the changes to examine
	}
	var a store.Answer
	err := fitNonblocking(ctx, func() (err error) {
		q := &store.Query{Kind: store.QueryHistory, Span: c.spans[0], Revision: last.revision + 1}
		a, err = c.server.Store.Ask(ctx, c.caller, c.fresh, q)
		return err
	})
	switch code := serve.CodeOf(err); {
	case code == kv.FailCompacted || code == kv.FailDenied || code == store.ValueLost:
		return 0, nil // a read of the keys either succeeds, or has the error that the caller expects
	case err != nil || len(a.Events) > 0 || a.Next != a.Revision+1:
		return 0, err
	}
	c.age = a.Age()
	c.server.advanceCatalog(last, a.Revision)
	// The answer may be as large as if the keys had been read, so it needs the same room in the memory budget.
	return a.Revision, fitNonblocking(ctx, func() error { return budget.TicketOf(ctx).WholeAnswer(last.bytes) })
}

// advanceCatalog records that the kept catalog is also that of a later revision.
func (s *Server) advanceCatalog(last *decodedCatalog, revision kv.Revision) {
	if revision > last.revision {
		later := *last
		later.revision = revision
		s.lastCatalog.CompareAndSwap(last, &later)
	}
}

// decode decodes the keys that a read has found, unless the server has kept their decoded form.
func (c *catalogRead) decode(found readResult) *decodedCatalog {
	keys := slices.Clip(found.responses[0].KVs) // clip, because other reads share the slice
	for _, response := range found.responses[1:] {
		keys = append(keys, response.KVs...)
	}
	version := catalogVersion{c.server.Status().Cluster, found.newest, len(keys)}
	if last := c.lastDecoded(); last != nil && last.version == version {
		c.server.advanceCatalog(last, found.revision)
		return last
	}
	d := &decodedCatalog{version: version, revision: found.revision, bytes: store.KeysBytes(keys)}
	d.table = catalog.NewTable(keys)
	if d.instances = d.table.Sorted(); c.route.scope != namedService {
		d.nodes = d.table.Nodes()
		d.unhealthy = selectItems(d.instances, func(i *catalog.Instance) bool { return i.Status() != catalog.Passing })
	}
	if c.isWhole() {
		c.server.lastCatalog.Store(d)
	}
	return d
}
