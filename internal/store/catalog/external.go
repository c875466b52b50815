package catalog

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"paxos/internal/node/serve"
	"paxos/internal/store"
)

// ExternalRegistration describes a node that does not register itself, such as a hosted database.
type ExternalRegistration struct {
	Node     Node
	KeepNode bool        // an existing external node keeps its addresses and metadata
	Service  *Definition // or nil
	// Checks are added, or replace the checks with the same IDs. The key is the ID of their instance, or "" for the
	// node.
	Checks map[string][]StaticCheck
}

// RegisterExternal writes the node, then the service, then the checks of other instances. The node stays until
// DeregisterNode. A caller who changes only a service needs only the rights to that service.
func (r *Registry) RegisterExternal(ctx context.Context, caller store.Caller, e ExternalRegistration) error {
	// others holds the checks that belong neither to the node nor to e.Service, by the ID of their instance.
	by, others := Caller{Caller: caller, Node: e.Node}, maps.Clone(e.Checks)
	delete(others, "")
	var service Definition
	if e.Service != nil {
		service = *e.Service
		service.setDefaults()
		service.StaticChecks = others[service.ID]
		delete(others, service.ID)
	} else if len(others) == 0 {
		if err := r.mayChangeNodes(ctx, by); err != nil {
			return err
		}
	}
	if err := cmp.Or(e.validate(), r.requireInstances(ctx, by, others)); err != nil {
		return err
	}
	err := r.changeNode(ctx, by, func(n *Node) error {
		checks := withChecks(n.Checks, e.Checks[""]...)
		if !e.KeepNode || !n.External {
			*n = e.Node
		}
		n.External, n.Checks = true, checks
		service.Node = *n
		err := n.validate()
		if err == nil && e.Service != nil {
			err = service.validate()
		}
		if err != nil {
			return serve.Invalid(err, "")
		}
		return nil
	})
	// changeNode has made a linearizable read.
	if by.Node, by.fresh = service.Node, afterQuorum; err == nil && e.Service != nil {
		_, err = r.Register(ctx, by, Registration{Definition: service})
	}
	for _, id := range slices.Sorted(maps.Keys(others)) {
		if err != nil {
			break
		}
		err = r.changeService(ctx, by, id, func(i *Instance) *Instance {
			i.StaticChecks = withChecks(i.StaticChecks, others[id]...)
			return i
		})
	}
	return err
}

// validate checks the name of the node and the checks. It also truncates their outputs.
func (e *ExternalRegistration) validate() error {
	err := validName("Node", e.Node.Name)
	for _, checks := range e.Checks {
		for at, c := range checks {
			checks[at].Output = truncateOutput(c.Output)
			err = cmp.Or(err, validCheckID(c.ID), c.Status.Validate())
		}
	}
	if err != nil {
		return serve.Invalid(err, "")
	}
	return nil
}

// requireInstances returns an error unless the caller's node has an instance for each key of checks.
func (r *Registry) requireInstances(ctx context.Context, by Caller, checks map[string][]StaticCheck) error {
	for id := range checks {
		i, _, err := r.load(ctx, by, store.Latest, lookup{pointer: servicePointer(by.Node.Name, id)})
		if err != nil {
			return err
		} else if i == nil {
			return serve.Invalid(fmt.Errorf("field ServiceID: node %s has no service %.100q", by.Node.Name, id), "")
		}
	}
	return nil
}
