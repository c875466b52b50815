package consul

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"time"

	"paxos/internal/store/catalog"
)

// An external service runs on a node without an agent. A caller registers it through catalog/register, and names the
// node and the status of each check itself. A fieldMap decodes a JSON object: it maps field names to their
// destinations, and nil ignores a field. scopeField and withScope refuse other datacenters, namespaces and partitions.

// externalService is the service in a body of catalog/register. Callers send back what they have read, so the fields
// that occur only in responses are ignored.
type externalService catalog.Definition

// UnmarshalJSON implements json.Unmarshaler.
func (s *externalService) UnmarshalJSON(b []byte) error {
	err := serviceFields((*catalog.Definition)(s), fieldMap{
		"Service": &s.Name, "CreateIndex": nil, "ModifyIndex": nil, "ContentHash": nil,
		"Datacenter": new(scopeField("dc")),
	}).decode(b)
	if err == nil && s.Name == "" {
		return errors.New("field Service, the name, is missing")
	}
	return err
}

// externalCheck is a check of catalog/register.
type externalCheck struct {
	catalog.StaticCheck
	node, serviceID string
}

// UnmarshalJSON implements json.Unmarshaler.
func (c *externalCheck) UnmarshalJSON(b []byte) error {
	var d probeDefinition
	err := fieldMap{
		"Node": &c.node, "ServiceID": &c.serviceID, "CheckID": &c.ID, "Name": &c.Name, "Notes": &c.Notes,
		"Status": &c.Status, "Output": &c.Output, "Type": &c.Kind, "Definition": &d,
		"ServiceName": nil, "ServiceTags": nil, "CreateIndex": nil, "ModifyIndex": nil,
	}.withScope().decode(b)
	c.ID, c.Status = cmp.Or(c.ID, c.Name), cmp.Or(c.Status, catalog.Critical)
	for _, kind := range []string{"HTTP", "TCP", "UDP", "GRPC"} {
		if d[kind] != nil {
			c.Kind = cmp.Or(c.Kind, strings.ToLower(kind))
		}
	}
	if len(d) > 0 {
		c.Definition = json.RawMessage(toJSON(d))
	}
	return err
}

// probeDefinition holds the non-empty fields of a check's Definition. Their types are checked, because a wrong type
// would make clients fail to decode any list that includes this check.
type probeDefinition map[string]any

// UnmarshalJSON implements json.Unmarshaler.
func (d *probeDefinition) UnmarshalJSON(b []byte) error {
	known := fieldMap{
		"HTTP": new(string), "Method": new(string), "Body": new(string), "Header": new(map[string][]string),
		"TCP": new(string), "UDP": new(string), "GRPC": new(string), "OSService": new(string),
		"TLSServerName": new(string), "TLSSkipVerify": new(bool), "TCPUseTLS": new(bool), "GRPCUseTLS": new(bool),
		"Interval": new(duration), "Timeout": new(duration), "DeregisterCriticalServiceAfter": new(duration),
	}
	err := known.decode(b)
	*d = probeDefinition{}
	for name, value := range known {
		if period, ok := value.(*duration); ok && *period != 0 {
			(*d)[name] = time.Duration(*period).String()
		} else if !reflect.ValueOf(value).Elem().IsZero() {
			(*d)[name] = value
		}
	}
	return err
}

// registerExternal registers any node, with a service and checks. As in Consul, nothing runs these checks.
func (s *Server) registerExternal(ctx context.Context, r *request) (answer, error) {
	e := catalog.ExternalRegistration{Checks: map[string][]catalog.StaticCheck{}}
	var (
		service *externalService
		single  *externalCheck // the field Check; a request may have it as well as the list Checks
		checks  []*externalCheck
	)
	err := fieldMap{
		"Node": &e.Node.Name, "ID": &e.Node.ID, "Address": &e.Node.Address, "NodeMeta": &e.Node.Meta,
		"TaggedAddresses": &e.Node.TaggedAddresses, "SkipNodeUpdate": &e.KeepNode, "Datacenter": new(scopeField("dc")),
		"Service": &service, "Check": &single, "Checks": &checks,
		"Locality": nil, "WriteRequest": nil, "Token": nil,
	}.withScope().decode(r.body)
	if err != nil {
		return answer{}, decodeFailed(err)
	}
	for _, c := range append(checks, single) {
		if c == nil {
			continue
		}
		if c.node != "" && !strings.EqualFold(c.node, e.Node.Name) {
			return answer{}, badRequest("field Node: check %.100q names another node than the registration", c.ID)
		}
		e.Checks[c.serviceID] = append(e.Checks[c.serviceID], c.StaticCheck)
	}
	if r.auditEntry.Subject = e.Node.Name + "/"; service != nil {
		e.Service = (*catalog.Definition)(service)
		r.auditEntry.Subject += cmp.Or(service.ID, service.Name)
	}
	return jsonAnswer(true), s.Catalog.RegisterExternal(ctx, r.caller, e)
}

// deregisterExternal removes a check, an instance, or any node with its instances. As in Consul, it is not an error if
// they do not exist.
func (s *Server) deregisterExternal(ctx context.Context, r *request) (answer, error) {
	caller := catalog.Caller{Caller: r.caller}
	var serviceID, checkID string
	err := fieldMap{"Node": &caller.Node.Name, "ServiceID": &serviceID, "CheckID": &checkID,
		"Datacenter": new(scopeField("dc")), "Address": nil, "WriteRequest": nil}.withScope().decode(r.body)
	if err != nil {
		return answer{}, decodeFailed(err)
	}
	caller.Node.Name = strings.ToLower(caller.Node.Name)
	switch r.auditEntry.Subject = caller.Node.Name + "/" + cmp.Or(serviceID, checkID); {
	case caller.Node.Name == "":
		return answer{}, badRequest("field Node is missing")
	case serviceID != "":
		err = s.Catalog.Deregister(ctx, caller, serviceID)
	case checkID != "":
		err = s.Catalog.RemoveCheck(ctx, caller, checkID)
	default:
		err = s.Catalog.DeregisterNode(ctx, caller)
	}
	if errors.Is(err, catalog.ErrUnknown) {
		err = nil
	}
	return jsonAnswer(true), err
}
