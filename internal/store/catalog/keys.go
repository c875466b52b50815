// Package catalog is the registry of services: instances, their health checks, and the checker that probes them.
//
// It answers no request: Consul's API, REST and DNS translate theirs into calls of a Registry. It adds no command to
// the state machine, but keeps these annotations through internal/store:
//
//	kind        subject                        value                   lease
//	kv.Catalog  _catalog/s/NAME/NODE/ID        Definition              Instance.Lease
//	kv.Catalog  _catalog/s/NAME/NODE/ID/CHECK  Result                  its own for a TTL check, else Instance.Lease
//	kv.Catalog  _catalog/s//NODE               Node                    none
//	kv.Catalog  _catalog/checker               the checker's id        its own
//	kv.Catalog  _catalog/f/VERSION/CLIENT      finding                 that of the client service's term
//	kv.Public   catalog/NODE/n/                Node                    none
//	kv.Public   catalog/NODE/s/ID              key of the Definition   Instance.Lease
//	kv.Public   catalog/NODE/c/CHECK           key of the Definition   Instance.Lease
//	kv.Public   catalog//d/LEASE               Dependent               Dependent.DelayLease, or else Dependent.Lease
//	kv.Public   catalog//b/NODE/CHECK/LEASE    none: it is a marker    Dependent.Lease
//
// Segments are escaped as in a URL, and NAME and NODE are in lower case. The annotations with the key of a Definition
// are pointers: they find an instance by one of its IDs, and keep these unique on a node. When Instance.Lease ends, the
// result of a TTL check stays until its own lease ends, and counts for nothing.
package catalog

import (
	"net/url"
	"strings"

	"paxos/internal/kv"
)

// Prefix is the prefix of the catalog's subjects, the names on which rights are granted. The user of --catalog-user
// needs the right to read and write it.
const Prefix = "_catalog/"

var (
	servicesKey = kv.Catalog.Key(Prefix + "s/")
	nodesKey    = servicesKey + "/"
	pointersKey = kv.Public.Key("catalog/")
	findingsKey = kv.Catalog.Key(Prefix + "f/")
	checkerKey  = kv.Catalog.Key(Prefix + "checker")

	dependentsKey = pointersKey + "/"
	recordsKey    = dependentsKey + "d/"
)

// subject returns the prefix on which the rights to a service are granted, or to all services if name is "".
func subject(name string) string {
	if name == "" {
		return Prefix + "s/"
	}
	return Prefix + "s/" + nameSegment(name) + "/"
}

// Span returns the keys of a service, or of all services if name is "".
func Span(name string) kv.Span { return kv.Catalog.Span(kv.Prefix(subject(name))) }

// HasKey reports whether a key belongs to the catalog.
func HasKey(key string) bool {
	return strings.HasPrefix(key, kv.Catalog.Key("")) || strings.HasPrefix(key, pointersKey)
}

func nameSegment(name string) string { return url.PathEscape(strings.ToLower(name)) }

func (d *Definition) key() string {
	return kv.Catalog.Key(subject(d.Name) + nameSegment(d.Node.Name) + "/" + url.PathEscape(d.ID))
}

func resultKey(definitionKey, checkID string) string {
	return definitionKey + "/" + url.PathEscape(checkID)
}

// nodeKey is inside the span of all services, so the right to read or write all services covers the nodes too.
func nodeKey(name string) string { return nodesKey + nameSegment(name) }

// publicNodeKey returns the key of a second copy of the node, for a registrant who may read only one service.
func publicNodeKey(name string) string { return pointer(name, "n", "") }

func servicePointer(node, id string) string { return pointer(node, "s", id) }

func checkPointer(node, id string) string { return pointer(node, "c", id) }

func pointer(node, kind, id string) string {
	return pointersKey + nameSegment(node) + "/" + kind + "/" + url.PathEscape(id)
}

func (d *Dependent) key() string { return recordsKey + d.Lease.String() }

func (d *Dependent) markerKey(checkID string) string {
	return markersKey(d.Node, checkID) + d.Lease.String()
}

// markersKey returns the prefix of the marker keys that tie leases to a check (see Dependent).
func markersKey(node, checkID string) string {
	return dependentsKey + "b/" + nameSegment(node) + "/" + url.PathEscape(checkID) + "/"
}

// splitKey returns the service's segment and the definition's key of a key in Span(""), or "" and "" for another key.
func splitKey(key string) (segment, definitionKey string) {
	rest, isService := strings.CutPrefix(key, servicesKey)
	segment, _, _ = strings.Cut(rest, "/")
	switch depth := strings.Count(rest, "/"); {
	case isService && depth == 2:
		return segment, key
	case isService && depth == 3:
		return segment, key[:strings.LastIndexByte(key, '/')]
	}
	return "", ""
}
