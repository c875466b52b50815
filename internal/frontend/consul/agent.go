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

// defaultMaintenanceReason is the default reason of a maintenance.
const defaultMaintenanceReason = "no reason was given"

// addAgentRoutes adds the routes that change services. In Consul they act on the node of the local agent. Here they act
// on the catalog's node for the caller's address, through any client service.
func (s *Server) addAgentRoutes() {
	add := func(path, verb string, change func(context.Context, *request, catalog.Caller) error) {
		s.addRoute("PUT /v1/"+path, verb, func(ctx context.Context, r *request) (answer, error) {
			caller := catalog.Caller{Caller: r.caller, Node: s.Catalog.NodeOf(r.peer.Address)}
			return answer{status: http.StatusOK}, change(ctx, r, caller)
		}, catalog.MaxDefinitionBytes)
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
		add("agent/check/"+path+"/*", "check-update",
			func(ctx context.Context, r *request, caller catalog.Caller) error {
				return s.Catalog.Report(ctx, caller, r.name, status, r.query.Get("note"))
			})
	}
	s.addRoute("PUT /v1/catalog/register", "service-register", s.registerExternal, catalog.MaxDefinitionBytes)
	s.addRoute("PUT /v1/catalog/deregister", "service-deregister", s.deregisterExternal, maxOtherBodyBytes)
}

// legacyGetPaths matches the routes that Consul before 1.0 accepted as GET.
var legacyGetPaths = regexp.MustCompile(`^/v1/agent/(service/deregister|check/(deregister|pass|warn|fail))/`)

// methodOf returns the method to route a request by. Debian's python-consul, and therefore its Patroni, send some
// changes as GET, which Consul accepted before version 1.0. That is allowed only for Python clients, because a web page
// can make a browser send any GET.
func methodOf(r *http.Request) string {
	if r.Method == http.MethodGet && strings.Contains(strings.ToLower(r.UserAgent()), "python") &&
		legacyGetPaths.MatchString(r.URL.Path) {
		return http.MethodPut
	}
	return r.Method
}

// boolParam returns a boolean query parameter. A parameter without a value is true, and a missing one is false.
func (r *request) boolParam(name string) (bool, error) {
	ok, err := strconv.ParseBool(cmp.Or(r.query.Get(name), strconv.FormatBool(r.query.Has(name))))
	if err != nil {
		return false, badRequest("Invalid %s: %.40q is not true or false", name, r.query.Get(name))
	}
	return ok, nil
}

func decodeFailed(err error) error { return badRequest("Request decode failed: %v", err) }

func (s *Server) registerService(ctx context.Context, r *request, caller catalog.Caller) error {
	d, err := parseService(r.body)
	if err != nil {
		return decodeFailed(err)
	}
	replace, err := r.boolParam("replace-existing-checks")
	if r.auditEntry.Subject = d.ID; err != nil {
		return err
	}
	_, err = s.Catalog.Register(ctx, caller, catalog.Registration{Definition: d, ReplaceChecks: replace})
	return err
}

func (s *Server) deregisterService(ctx context.Context, r *request, caller catalog.Caller) error {
	return s.Catalog.Deregister(ctx, caller, r.name)
}

// maintenanceReason returns the reason if the request enables maintenance, and "" if it disables maintenance.
func (r *request) maintenanceReason() (string, error) {
	if r.query.Get("enable") == "" {
		return "", badRequest("Missing value for enable: use enable=true or enable=false")
	}
	if enable, err := r.boolParam("enable"); !enable {
		return "", err
	}
	return cmp.Or(r.query.Get("reason"), defaultMaintenanceReason), nil
}

func (s *Server) setMaintenance(ctx context.Context, r *request, caller catalog.Caller) error {
	reason, err := r.maintenanceReason()
	if err != nil {
		return err
	}
	return s.Catalog.SetMaintenance(ctx, caller, r.name, reason)
}

func (s *Server) setNodeMaintenance(ctx context.Context, r *request, caller catalog.Caller) error {
	reason, err := r.maintenanceReason()
	if r.auditEntry.Subject = caller.Node.Name; err != nil {
		return err
	}
	return s.Catalog.SetNodeMaintenance(ctx, caller, reason)
}

func (s *Server) registerCheck(ctx context.Context, r *request, caller catalog.Caller) error {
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
	r.auditEntry.Subject = c.ID
	return s.Catalog.AddCheck(ctx, caller, c.serviceID, c.Check)
}

func (s *Server) deregisterCheck(ctx context.Context, r *request, caller catalog.Caller) error {
	return s.Catalog.RemoveCheck(ctx, caller, r.name)
}

func (s *Server) updateCheck(ctx context.Context, r *request, caller catalog.Caller) error {
	var status catalog.Status
	var output string
	if err := (fieldMap{"Status": &status, "Output": &output}).decode(r.body); err != nil {
		return decodeFailed(err)
	}
	return s.Catalog.Report(ctx, caller, r.name, status, output)
}
