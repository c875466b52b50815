package consul

import (
	"cmp"
	"context"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"paxos/internal/store/catalog"
)

// noReason is the reason of a maintenance for which none was given.
const noReason = "no reason was given"

// addAgentRoutes adds the routes that change services. They act on the caller's node, through any client service.
func (s *Server) addAgentRoutes() {
	add := func(path, verb string, change func(context.Context, *request, catalog.Caller) error) {
		s.addRoute("PUT /v1/"+path, verb, func(ctx context.Context, r *request) (answer, error) {
			by := catalog.Caller{Caller: r.by, Node: s.Catalog.NodeOf(r.peer.Address)}
			return answer{status: http.StatusOK}, change(ctx, r, by)
		}, catalog.MostBytes)
	}
	add("agent/service/register", "service-register", s.registerService)
	add("agent/service/deregister/*", "service-deregister", s.deregisterService)
	add("agent/service/maintenance/*", "service-maintenance", s.setMaintenance)
	add("agent/maintenance", "node-maintenance", s.setNodeMaintenance)
	add("agent/check/register", "check-register", s.registerCheck)
	add("agent/check/deregister/*", "check-deregister", s.deregisterCheck)
	add("agent/check/update/*", "check-update", s.updateCheck)
	for path, status := range map[string]catalog.Status{
		"pass": catalog.Passing, "warn": catalog.Warning, "fail": catalog.Critical} {
		add("agent/check/"+path+"/*", "check-update", func(ctx context.Context, r *request, by catalog.Caller) error {
			return s.Catalog.Report(ctx, by, r.name, status, r.query.Get("note"))
		})
	}
	s.addRoute("PUT /v1/catalog/register", "service-register", s.registerExternal, catalog.MostBytes)
	s.addRoute("PUT /v1/catalog/deregister", "service-deregister", s.deregisterOthers, otherBytes)
}

var onceByGet = regexp.MustCompile(`^/v1/agent/(service/deregister|check/(deregister|pass|warn|fail))/`)

// methodOf returns the method that a request means. Debian's python-consul, and so its Patroni, send some changes as
// GET, as Consul took them before version 1.0. No other caller may: a web page can make a browser send any GET.
func methodOf(r *http.Request) string {
	if r.Method == http.MethodGet && strings.Contains(strings.ToLower(r.UserAgent()), "python") &&
		onceByGet.MatchString(r.URL.Path) {
		return http.MethodPut
	}
	return r.Method
}

// flag returns a parameter that is true if it has no value.
func (r *request) flag(name string) (bool, error) {
	is, err := strconv.ParseBool(cmp.Or(r.query.Get(name), strconv.FormatBool(r.query.Has(name))))
	if err != nil {
		return false, badRequest("Invalid %s: %.40q is not true or false", name, r.query.Get(name))
	}
	return is, nil
}

func decodeFailed(err error) error { return badRequest("Request decode failed: %v", err) }

func (s *Server) registerService(ctx context.Context, r *request, by catalog.Caller) error {
	d, err := parseService(r.body)
	if err != nil {
		return decodeFailed(err)
	}
	replace, err := r.flag("replace-existing-checks")
	if r.asked.Subject = d.ID; err != nil {
		return err
	}
	_, err = s.Catalog.Register(ctx, by, catalog.Registration{Definition: d, ReplaceChecks: replace})
	return err
}

func (s *Server) deregisterService(ctx context.Context, r *request, by catalog.Caller) error {
	return s.Catalog.Deregister(ctx, by, r.name)
}

// maintenanceReason returns the reason of a request that begins a maintenance, and "" for one that ends it.
func (r *request) maintenanceReason() (string, error) {
	if r.query.Get("enable") == "" {
		return "", badRequest("Missing value for enable: use enable=true or enable=false")
	}
	if enable, err := r.flag("enable"); !enable {
		return "", err
	}
	return cmp.Or(r.query.Get("reason"), noReason), nil
}

func (s *Server) setMaintenance(ctx context.Context, r *request, by catalog.Caller) error {
	reason, err := r.maintenanceReason()
	if err != nil {
		return err
	}
	return s.Catalog.SetMaintenance(ctx, by, r.name, reason)
}

func (s *Server) setNodeMaintenance(ctx context.Context, r *request, by catalog.Caller) error {
	reason, err := r.maintenanceReason()
	if r.asked.Subject = by.Node.Name; err != nil {
		return err
	}
	return s.Catalog.SetNodeMaintenance(ctx, by, reason)
}

func (s *Server) registerCheck(ctx context.Context, r *request, by catalog.Caller) error {
	var c checkBody
	switch err := c.UnmarshalJSON(r.body); {
	case err != nil:
		return decodeFailed(err)
	case c.Name == "":
		return badRequest("field Name is missing")
	case c.serviceID == "":
		return badRequest("field ServiceID is missing: a node has only the checks of catalog/register")
	}
	c.ID = cmp.Or(c.ID, c.Name)
	r.asked.Subject = c.ID
	return s.Catalog.AddCheck(ctx, by, c.serviceID, c.Check)
}

func (s *Server) deregisterCheck(ctx context.Context, r *request, by catalog.Caller) error {
	return s.Catalog.RemoveCheck(ctx, by, r.name)
}

func (s *Server) updateCheck(ctx context.Context, r *request, by catalog.Caller) error {
	var status catalog.Status
	var output string
	if err := (fields{"Status": &status, "Output": &output}).decode(r.body); err != nil {
		return decodeFailed(err)
	}
	return s.Catalog.Report(ctx, by, r.name, status, output)
}
