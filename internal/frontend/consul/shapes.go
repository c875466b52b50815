package consul

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"paxos/internal/store/catalog"
)

// These types are Consul's JSON for nodes, services and checks. Lists and maps are never null. The parameter filter
// sees the same fields, and also those tagged "-", which belong to features that the store lacks and are always empty.

type nodeJSON struct {
	ID, Node, Address, Datacenter string
	TaggedAddresses, Meta         map[string]string

	Partition, PeerName      string        `json:"-"`
	Locality                 *localityJSON `json:"-"`
	CreateIndex, ModifyIndex index         `json:"-"`
}

func toNodeJSON(n catalog.Node) nodeJSON {
	id := sha256.Sum256([]byte(n.Name)) // Traefik tells instances apart by this and the service's ID
	s := nodeJSON{
		ID:              cmp.Or(n.ID, fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:16])),
		Node:            n.Name,
		Address:         n.Address,
		Datacenter:      datacenter,
		TaggedAddresses: map[string]string{},
		Meta:            map[string]string{},
		Locality:        &noLocality,
	}
	for _, tag := range addressTags(n, n.Address) {
		s.TaggedAddresses[tag], s.TaggedAddresses[tag[:len("lan")]] = n.Address, n.Address
	}
	maps.Copy(s.TaggedAddresses, n.TaggedAddresses)
	maps.Copy(s.Meta, n.Meta)
	return s
}

// addressTags returns the tags under which Consul's agent on a node would list an address. For a node's own address,
// toNodeJSON also adds their first three letters, "lan" and "wan", as tags.
func addressTags(n catalog.Node, address string) []string {
	switch ip, err := netip.ParseAddr(address); {
	case err != nil || n.External:
		return nil
	case ip.Unmap().Is4():
		return []string{"lan_ipv4", "wan_ipv4"}
	}
	return []string{"lan_ipv6", "wan_ipv6"}
}

type weightsJSON struct{ Passing, Warning int }

type endpointJSON struct {
	Address string
	Port    int
}

type serviceJSON struct {
	ID, Service, Address     string
	Port                     int
	Tags                     []string
	Meta                     map[string]string
	TaggedAddresses          map[string]endpointJSON `json:",omitempty"`
	Weights                  weightsJSON
	EnableTagOverride        bool
	CreateIndex, ModifyIndex index

	Kind, SocketPath, Namespace, Partition, PeerName string      `json:"-"`
	Proxy                                            *proxyJSON  `json:"-"`
	Connect                                          connectJSON `json:"-"`
}

func toServiceJSON(i *catalog.Instance) serviceJSON {
	s := serviceJSON{
		ID:                i.ID,
		Service:           i.Name,
		Address:           i.Address,
		Port:              i.Port,
		Tags:              append([]string{}, i.Tags...),
		Meta:              map[string]string{},
		TaggedAddresses:   map[string]endpointJSON{},
		Weights:           weightsJSON(i.Weights),
		EnableTagOverride: i.EnableTagOverride,
		CreateIndex:       index(i.Create),
		ModifyIndex:       index(i.Mod),
		Proxy:             &noProxy,
	}
	maps.Copy(s.Meta, i.Meta)
	for _, tag := range addressTags(i.Node, i.Address) {
		s.TaggedAddresses[tag] = endpointJSON{i.Address, i.Port}
	}
	for tag, endpoint := range i.TaggedAddresses {
		s.TaggedAddresses[tag] = endpointJSON(endpoint)
	}
	return s
}

type checkJSON struct {
	Node, CheckID, Name, Status, Notes, Output, ServiceID, ServiceName, Type string
	ServiceTags                                                              []string

	Definition json.RawMessage `json:",omitempty" bexpr:"-"`

	Namespace, Partition, PeerName, Interval, Timeout string `json:"-"`
	ExposedPort, CreateIndex, ModifyIndex             int    `json:"-"`
}

// toChecksJSON converts checks, and sorts them. It copies the fields of the node and the service from s.
func toChecksJSON(s checkJSON, checks []catalog.StaticCheck) []checkJSON {
	list := make([]checkJSON, len(checks))
	for at, c := range checks {
		s.CheckID, s.Name, s.Notes, s.Type = c.ID, c.Name, c.Notes, c.Kind
		s.Status, s.Output, s.Definition = string(c.Status), c.Output, c.Definition
		list[at] = s
	}
	slices.SortFunc(list, compareChecks)
	return list
}

func nodeChecksJSON(n catalog.Node) []checkJSON {
	return toChecksJSON(checkJSON{Node: n.Name, ServiceTags: []string{}}, n.Checks)
}

func instanceChecksJSON(i *catalog.Instance) []checkJSON {
	s := checkJSON{Node: i.Node.Name, ServiceID: i.ID, ServiceName: i.Name, ServiceTags: append([]string{}, i.Tags...)}
	return toChecksJSON(s, i.OwnChecks())
}

func compareChecks(a, b checkJSON) int {
	return cmp.Or(strings.Compare(a.Node, b.Node), strings.Compare(a.CheckID, b.CheckID))
}

type healthJSON struct {
	Node    nodeJSON
	Service serviceJSON
	Checks  []checkJSON
}

func toHealthJSON(i *catalog.Instance) healthJSON {
	checks := slices.Insert(instanceChecksJSON(i), 0, nodeChecksJSON(i.Node)...)
	return healthJSON{toNodeJSON(i.Node), toServiceJSON(i), checks}
}

// inMaintenance is a fourth status, which only a summaryJSON has.
const inMaintenance catalog.Status = "maintenance"

// summaryJSON is an instance with the worst status of its checks.
type summaryJSON struct {
	AggregatedStatus catalog.Status
	Service          serviceJSON
	Checks           []checkJSON
}

func toSummaryJSON(i *catalog.Instance) summaryJSON {
	h := toHealthJSON(i)
	if i.MaintenanceReason() != "" {
		return summaryJSON{inMaintenance, h.Service, h.Checks}
	}
	return summaryJSON{i.Status(), h.Service, h.Checks}
}

// catalogServiceJSON is a node and one of its services in one object.
type catalogServiceJSON struct {
	ID, Node, Address, Datacenter          string
	TaggedAddresses, NodeMeta              map[string]string
	ServiceID, ServiceName, ServiceAddress string
	ServicePort                            int
	ServiceTags                            []string
	ServiceMeta                            map[string]string
	ServiceTaggedAddresses                 map[string]endpointJSON `json:",omitempty"`
	ServiceWeights                         weightsJSON
	ServiceEnableTagOverride               bool
	CreateIndex, ModifyIndex               index

	ServiceKind, ServiceSocketPath, Namespace, Partition, PeerName string        `json:"-"`
	ServiceProxy                                                   *proxyJSON    `json:"-"`
	ServiceConnect                                                 connectJSON   `json:"-"`
	ServiceLocality                                                *localityJSON `json:"-"`
}

func toCatalogServiceJSON(i *catalog.Instance) catalogServiceJSON {
	n, s := toNodeJSON(i.Node), toServiceJSON(i)
	return catalogServiceJSON{
		ID:                       n.ID,
		Node:                     n.Node,
		Address:                  n.Address,
		Datacenter:               n.Datacenter,
		TaggedAddresses:          n.TaggedAddresses,
		NodeMeta:                 n.Meta,
		ServiceID:                s.ID,
		ServiceName:              s.Service,
		ServiceAddress:           s.Address,
		ServicePort:              s.Port,
		ServiceTags:              s.Tags,
		ServiceMeta:              s.Meta,
		ServiceTaggedAddresses:   s.TaggedAddresses,
		ServiceWeights:           s.Weights,
		ServiceEnableTagOverride: s.EnableTagOverride,
		CreateIndex:              s.CreateIndex,
		ModifyIndex:              s.ModifyIndex,
		ServiceProxy:             &noProxy,
		ServiceLocality:          &noLocality,
	}
}

// All results share these empty values.
var (
	noLocality localityJSON
	noProxy    proxyJSON
)

type localityJSON struct{ Region, Zone string }

type connectJSON struct{ Native bool }

// proxyJSON has the fields of a mesh proxy. Its lists are empty, so no filter reaches the fields of their items.
type proxyJSON struct {
	DestinationServiceName, DestinationServiceID, Mode string
	LocalServiceAddress, LocalServiceSocketPath        string
	LocalServicePort                                   int

	Upstreams, EnvoyExtensions []struct{}

	MeshGateway      struct{ Mode string }
	TransparentProxy struct {
		OutboundListenerPort int
		DialedDirectly       bool
	}
	Expose struct {
		Checks bool
		Paths  []struct{}
	}
	AccessLogs struct {
		Enabled, DisableListenerLogs       bool
		Type, Path, JSONFormat, TextFormat string
	}
}
