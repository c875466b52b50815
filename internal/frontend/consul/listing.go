package consul

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"paxos/internal/store/catalog"
)

// listing is the result of a read of the catalog of services: nodes, and the instances of services on them. Its methods
// build the answers of Consul's routes; catalogRoutes says which method answers which route. The request's name is the
// last part of the route's path, such as a service, an ID or a status.
//
// Other reads may share the lists, so the methods must not change them.
type listing struct {
	*request
	nodes     []catalog.Node      // sorted by name; none in a read of one service
	instances []*catalog.Instance // sorted by node and ID
	unhealthy []*catalog.Instance // the instances that are not passing; none in a read of one service
	// emptyNode is the caller's node if nodes lacks it, or nil. That node exists even without services or checks,
	// because agent/self names it.
	emptyNode *catalog.Node
	filter    *filter // nil for none
	err       error   // the first error of the filter
}

// allNodes returns nodes and emptyNode, sorted by name.
func (l *listing) allNodes() []catalog.Node {
	if l.emptyNode == nil {
		return l.nodes
	}
	at, _ := slices.BinarySearchFunc(l.nodes, *l.emptyNode, catalog.CompareNodes)
	return slices.Concat(l.nodes[:at], []catalog.Node{*l.emptyNode}, l.nodes[at:])
}

// selectItems returns a new list of the items that are wanted.
func selectItems[T any](items []T, wanted func(T) bool) (list []T) {
	for _, item := range items {
		if wanted(item) {
			list = append(list, item)
		}
	}
	return list
}

// matches reports whether the filter selects an item.
func (l *listing) matches(item any) (matches bool) {
	if l.filter != nil && l.err == nil {
		matches, l.err = l.filter.matches(item)
	}
	return matches || l.filter == nil
}

// convertAndFilter converts items to their JSON types, and returns the results that the filter selects.
func convertAndFilter[Item, Shape any](l *listing, items []Item, convert func(Item) Shape) []Shape {
	list := make([]Shape, 0, len(items))
	for _, item := range items {
		if list = append(list, convert(item)); !l.matches(&list[len(list)-1]) {
			list = list[:len(list)-1]
		}
	}
	return list
}

func byID[T any](list []T, id func(T) string) map[string]T {
	items := map[string]T{}
	for _, item := range list {
		items[id(item)] = item
	}
	return items
}

// withRequestedTags returns the instances that have every tag of the request.
func (l *listing) withRequestedTags() []*catalog.Instance {
	return selectItems(l.instances, func(i *catalog.Instance) bool {
		return !slices.ContainsFunc(l.query["tag"], func(tag string) bool { return tag != "" && !i.HasTag(tag) })
	})
}

func (l *listing) catalogServices() answer {
	return listAnswer(convertAndFilter(l, l.withRequestedTags(), toCatalogServiceJSON))
}

func (l *listing) health() answer {
	passing, _ := l.boolParam("passing") // readCatalog has checked it
	return listAnswer(convertAndFilter(l, slices.DeleteFunc(l.withRequestedTags(), func(i *catalog.Instance) bool {
		return passing && i.Status() != catalog.Passing
	}), toHealthJSON))
}

// checks returns the health checks that the filter selects and that have the given status. The status "" stands for
// any.
func (l *listing) checks(status string) (list []checkJSON) {
	add := func(checks []checkJSON) {
		for _, c := range checks {
			if (l.filter == nil || l.matches(c)) && (status == "" || c.Status == status) {
				list = append(list, c)
			}
		}
	}
	for at := range l.nodes {
		if n := &l.nodes[at]; len(n.Checks) > 0 {
			add(nodeChecksJSON(*n))
		}
	}
	instances := l.instances
	if status != "" && status != string(catalog.Passing) && l.filter == nil { // any check may show a filter's error
		instances = l.unhealthy
	}
	for _, i := range instances {
		add(instanceChecksJSON(i))
	}
	slices.SortFunc(list, compareChecks)
	return list
}

func (l *listing) checkList() answer { return listAnswer(l.checks("")) }

func (l *listing) checkMap() answer {
	return jsonAnswer(byID(l.checks(""), func(c checkJSON) string { return c.CheckID }))
}

func (l *listing) checksInState() []checkJSON { return l.checks(l.name) }

func (l *listing) stateList() answer { return listAnswer(l.checksInState()) }

// serviceNames answers with the name of each service, and the union of its tags.
func (l *listing) serviceNames() answer {
	tags := map[string][]string{}
	for _, i := range l.instances {
		if l.filter == nil || l.matches(toCatalogServiceJSON(i)) {
			tags[i.Name] = append(tags[i.Name], i.Tags...)
		}
	}
	for name, all := range tags {
		slices.Sort(all)
		tags[name] = append([]string{}, slices.Compact(all)...)
	}
	return jsonAnswer(tags)
}

func (l *listing) nodeList() answer { return listAnswer(convertAndFilter(l, l.allNodes(), toNodeJSON)) }

func (l *listing) nodeWithMap() answer { return l.nodeWith(l.servicesByID()) }

func (l *listing) nodeWithList() answer {
	return l.nodeWith(convertAndFilter(l, l.instances, toServiceJSON))
}

func (l *listing) nodeWith(services any) answer {
	nodes := l.allNodes()
	if len(nodes) == 0 {
		return jsonAnswer(nil)
	}
	return jsonAnswer(map[string]any{"Node": toNodeJSON(nodes[0]), "Services": services})
}

func (l *listing) servicesByID() map[string]serviceJSON {
	return byID(convertAndFilter(l, l.instances, toServiceJSON), func(s serviceJSON) string { return s.ID })
}

func (l *listing) serviceMap() answer { return jsonAnswer(l.servicesByID()) }

// withInstance calls respond for the instance whose ID is in the path, or answers 404.
func (l *listing) withInstance(respond func(*catalog.Instance) answer) answer {
	for _, i := range l.instances {
		if i.ID == l.name {
			return respond(i)
		}
	}
	return errorAnswer(httpErrorf(http.StatusNotFound, "unknown service ID %.100q on the caller's node", l.name))
}

// oneService answers with the instance and a hash of it, which Consul's clients use to wait for its next change.
func (l *listing) oneService() answer {
	return l.withInstance(func(i *catalog.Instance) answer {
		content := toServiceJSON(i)
		content.CreateIndex, content.ModifyIndex = 0, 0
		hash := strconv.FormatUint(xxhash.Sum64String(toJSON(content)), 16)
		a := jsonAnswer(struct {
			serviceJSON
			ContentHash, Datacenter string
		}{toServiceJSON(i), hash, datacenter})
		a.hash = hash
		return a
	})
}

func (l *listing) healthByID() answer {
	return l.withInstance(func(i *catalog.Instance) answer {
		return l.healthAnswer(toSummaryJSON(i), toSummaryJSON(i))
	})
}

func (l *listing) healthByName() answer {
	list := convertAndFilter(l, selectItems(l.instances, func(i *catalog.Instance) bool {
		return strings.EqualFold(i.Name, l.name)
	}), toSummaryJSON)
	if len(list) == 0 {
		return errorAnswer(httpErrorf(http.StatusNotFound, "unknown service %.100q on the caller's node", l.name))
	}
	return l.healthAnswer(list, slices.MaxFunc(list, func(a, b summaryJSON) int {
		return healthStatuses[a.AggregatedStatus] - healthStatuses[b.AggregatedStatus]
	}))
}

// healthStatuses maps an instance's health to the HTTP status that load balancers check.
var healthStatuses = map[catalog.Status]int{
	catalog.Passing:  http.StatusOK,
	catalog.Warning:  http.StatusTooManyRequests,
	catalog.Critical: http.StatusServiceUnavailable,
	inMaintenance:    http.StatusServiceUnavailable,
}

// healthAnswer answers with body, or with only the health of the worst instance if the caller asks for text. The HTTP
// status stands for that health.
func (l *listing) healthAnswer(body any, worst summaryJSON) answer {
	a := jsonAnswer(body)
	if l.query.Get("format") == "text" || strings.HasPrefix(l.header.Get("Accept"), "text/plain") {
		a = textAnswer(http.StatusOK, string(worst.AggregatedStatus))
	}
	a.status = healthStatuses[worst.AggregatedStatus]
	return a
}
