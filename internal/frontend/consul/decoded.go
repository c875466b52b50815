package consul

import (
	"slices"

	"paxos/internal/kv"
	"paxos/internal/store/catalog"
	"paxos/paxos"
)

// decodedCatalog is the catalog's keys in decoded form. Reads share it, so nobody may change it.
type decodedCatalog struct {
	version   catalogVersion
	table     *catalog.Table
	instances []*catalog.Instance // sorted by node and ID
}

// catalogVersion identifies the contents of the whole catalog. If two states have the same newest mod revision, then
// the later one has no key that the earlier one lacks. If they also have as many keys, they are equal.
type catalogVersion struct {
	cluster paxos.ClusterID
	newest  kv.Revision
	keys    int
}

// decode decodes the keys that a read has found. Decoding costs twenty times as much as reading, so the server keeps
// its last result for the whole catalog. Each read still goes to a learner, which checks its freshness and its rights.
func (c *catalogRead) decode(found readResult) *decodedCatalog {
	keys := slices.Clip(found.responses[0].KVs) // clip, because other reads share the slice
	for _, response := range found.responses[1:] {
		keys = append(keys, response.KVs...)
	}
	version := catalogVersion{c.server.Status().Cluster, found.newest, len(keys)}
	isWhole := len(c.spans) == 1 && c.spans[0] == catalog.Span("")
	if last := c.server.lastCatalog.Load(); isWhole && last != nil && last.version == version {
		return last
	}
	table := catalog.NewTable(keys)
	decoded := &decodedCatalog{version, table, table.Sorted()}
	if isWhole {
		c.server.lastCatalog.Store(decoded)
	}
	return decoded
}
