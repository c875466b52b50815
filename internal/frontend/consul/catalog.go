package consul

import (
	"cmp"
	"context"
	"strings"
	"time"

	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store/catalog"
)

// The catalog is the registry of services: nodes, the instances of services on them, and health checks. A blocking read
// is Consul's long poll. It names the index (revision) of its last answer, and wakes when the catalog changes.

// scope is the part of the catalog that a route reads.
type scope int

const (
	wholeCatalog scope = iota
	namedService
	namedNode
	callersNode
)

// catalogRoute is a route that reads the catalog.
type catalogRoute struct {
	path   string
	scope  scope
	answer func(*listing) answer
	// aspects are the kinds of change that wake a blocking read. As in Consul, they do so even if the parameters tag,
	// passing or filter hide the change, and a new instance of a known service wakes the readers of catalog/services:
	// programs use that as a signal.
	aspects catalog.Aspects
	// watchedValue is set if a single event does not show whether the route's answer has changed. A blocking read then
	// wakes only if the result of watchedValue differs from its result at the caller's index.
	watchedValue func(*listing) any
}

const registrationAspects = catalog.OfServices | catalog.OfNodes

var catalogRoutes = []catalogRoute{
	{"catalog/services", wholeCatalog, (*listing).serviceNames, catalog.OfServices, nil},
	{"catalog/service/*", namedService, (*listing).catalogServices, registrationAspects, nil},
	{"catalog/nodes", wholeCatalog, (*listing).nodeList, catalog.OfNodes | catalog.OfNodeList, watchedNodes},
	{"catalog/node/*", namedNode, (*listing).nodeWithMap, registrationAspects, nil},
	{"catalog/node-services/*", namedNode, (*listing).nodeWithList, registrationAspects, nil},
	{"health/service/*", namedService, (*listing).health, catalog.OfHealth, nil},
	{"health/checks/*", namedService, (*listing).checkList, catalog.OfServiceChecks, nil},
	{"health/node/*", namedNode, (*listing).checkList, catalog.OfChecks, nil},
	{"health/state/any", wholeCatalog, (*listing).checkList, catalog.OfChecks, nil},
	{"health/state/*", wholeCatalog, (*listing).stateList, catalog.OfChecks, watchedChecks},
	{"agent/services", callersNode, (*listing).serviceMap, catalog.OfServices, nil},
	{"agent/service/*", callersNode, (*listing).oneService, catalog.OfServices, nil},
	{"agent/checks", callersNode, (*listing).checkMap, catalog.OfChecks, nil},
	{"agent/health/service/id/*", callersNode, (*listing).healthByID, catalog.OfHealth, nil},
	{"agent/health/service/name/*", callersNode, (*listing).healthByName, catalog.OfHealth, nil},
}

// watchedNodes is the watchedValue of the list of nodes: the nodes that the request selects.
func watchedNodes(l *listing) any { return convertAndFilter(l, l.allNodes(), toNodeJSON) }

// watchedChecks is the watchedValue of the checks in one state. It omits their output, so that a change of only the
// output wakes no reader.
func watchedChecks(l *listing) any {
	return convertAndFilter(l, l.checksInState(), func(c checkJSON) checkJSON {
		c.Output = ""
		return c
	})
}

// addCatalogRoutes adds the routes that read services.
func (s *Server) addCatalogRoutes() {
	for _, route := range catalogRoutes {
		s.addRoute("GET /v1/"+route.path, "service-get", func(ctx context.Context, r *request) (answer, error) {
			return s.readCatalog(ctx, r, route)
		}, maxOtherBodyBytes)
	}
	s.addRoute("GET /v1/catalog/datacenters", "", func(context.Context, *request) (answer, error) {
		return jsonAnswer([]string{datacenter}), nil
	}, maxOtherBodyBytes)
}

// readCatalog answers a read. A user who may not read all services gets only the permitted ones. If the parameter hash
// equals the hash of the answer, the caller has that answer already, and readCatalog waits for a different one until
// the deadline.
func (s *Server) readCatalog(ctx context.Context, r *request, route catalogRoute) (answer, error) {
	filter, filterErr := parseFilter(r.query.Get("filter"))
	options, optionsErr := r.readOptions()
	_, passingErr := r.boolParam("passing")
	if err := cmp.Or(route.checkName(r.name), filterErr, optionsErr, passingErr); err != nil {
		return answer{}, err
	}
	if r.query.Has("node-meta") || filter != nil { // a change of a node may alter what these select
		route.aspects |= catalog.OfNodes
	}
	c := &catalogRead{request: r, readOptions: options, server: s, route: &route, spans: []kv.Span{catalog.Span("")}}
	if route.scope == namedService {
		c.spans[0] = catalog.Span(r.name)
	}
	for {
		a, err := c.buildAnswer(ctx, filter)
		if err != nil || a.hash == "" || a.hash != r.query.Get("hash") || !time.Now().Before(c.deadline) ||
			s.serveCtx.Err() != nil {
			return a, err
		}
		c.minIndex = a.index // the caller already has this answer, so wait for a change
	}
}

// buildAnswer reads the catalog once. If the caller may not read all of it, buildAnswer reads the permitted parts.
func (c *catalogRead) buildAnswer(ctx context.Context, filter *filter) (answer, error) {
	decoded, index, err := c.readDecoded(ctx)
	if denied := err; serve.CodeOf(denied) == kv.FailDenied && c.route.scope != namedService {
		if c.spans, err = c.server.Catalog.ReadableSpans(ctx, c.caller, c.fresh); len(c.spans) == 0 {
			return answer{}, cmp.Or(err, denied)
		}
		decoded, index, err = c.readDecoded(ctx)
	}
	if err != nil {
		return answer{}, err
	}
	l := c.list(decoded)
	l.filter = filter
	a := c.route.answer(l)
	a.index = index
	return a, l.err
}

// checkName checks the part of a request's path that matches the route's *.
func (route *catalogRoute) checkName(name string) error {
	if strings.HasSuffix(route.path, "*") && name == "" {
		return badRequest("Missing name: the path must end with one")
	}
	if route.path == "health/state/*" && catalog.Status(name).Validate() != nil {
		return badRequest("Invalid state: %.40q is not any, passing, warning or critical", name)
	}
	return nil
}

// nodeName returns the only node that the read concerns, or "" for all nodes.
func (c *catalogRead) nodeName() string {
	switch c.route.scope {
	case namedNode:
		return c.name
	case callersNode:
		return c.server.Catalog.NodeOf(c.peer.Address).Name
	}
	return ""
}

// list returns the nodes and instances that the route's scope and the parameter node-meta select.
func (c *catalogRead) list(decoded *decodedCatalog) *listing {
	l := &listing{request: c.request, nodes: decoded.nodes, instances: decoded.instances, unhealthy: decoded.unhealthy}
	nodeName, meta := c.nodeName(), c.query["node-meta"]
	wanted := func(n catalog.Node) bool {
		return (nodeName == "" || strings.EqualFold(n.Name, nodeName)) && hasMeta(n, meta)
	}
	if nodeName != "" || len(meta) > 0 {
		onWanted := func(i *catalog.Instance) bool { return wanted(i.Node) }
		l.nodes = selectItems(l.nodes, wanted)
		l.instances, l.unhealthy = selectItems(l.instances, onWanted), selectItems(l.unhealthy, onWanted)
	}
	if c.route.scope != namedService {
		own := c.server.Catalog.NodeOf(c.peer.Address)
		if _, isListed := decoded.table.Node(own.Name); !isListed && wanted(own) {
			l.emptyNode = &own
		}
	}
	return l
}

// hasMeta reports whether a node's metadata has all pairs, which have the form KEY:VALUE.
func hasMeta(n catalog.Node, pairs []string) bool {
	for _, pair := range pairs {
		key, wanted, _ := strings.Cut(pair, ":")
		if value, found := n.Meta[key]; !found || value != wanted {
			return false
		}
	}
	return true
}
