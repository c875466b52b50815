package catalog

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"paxos/internal/kv"
)

// GroupKeys divides sorted keys of the catalog into one group for each instance and each node. To keep the catalog
// consistent, write each group in one transaction, and only if none of its keys exists.
func GroupKeys(keys []kv.KeyValue) (groups [][]kv.KeyValue) {
	byOwner := map[string][]kv.KeyValue{}
	for _, k := range keys {
		owner := ownerOf(k)
		byOwner[owner] = append(byOwner[owner], k)
	}
	for _, owner := range slices.Sorted(maps.Keys(byOwner)) {
		groups = append(groups, byOwner[owner])
	}
	return groups
}

// ownerOf returns the key of the instance or the node to which a key belongs. A public key is either a pointer, whose
// value is an instance's key, or the copy of a node (see the table in keys.go).
func ownerOf(k kv.KeyValue) string {
	rest, isPublic := strings.CutPrefix(k.Key, pointersKey)
	switch node, _, _ := strings.Cut(rest, "/"); {
	case !isPublic:
		_, definition := splitKey(k.Key)
		return cmp.Or(definition, k.Key)
	case strings.HasPrefix(k.Value, servicesKey):
		return k.Value
	default:
		return nodesKey + node
	}
}
