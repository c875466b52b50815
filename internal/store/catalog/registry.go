package catalog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/network"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/store"
	"paxos/internal/store/storeconfig"
)

// Options are the parts of a client service that a Registry uses.
type Options struct {
	Settings *storeconfig.Settings
	Store    *store.Store
	Network  *network.Network // for probes
	// User is the login with which the catalog's copy is read and the checker writes, if the store has users. It is
	// zero without --catalog-user.
	User store.Credentials
	// IsClosed, if not nil, reports whether the cluster was created closed, that is, to require logins. Root then
	// stands in for a missing User.
	IsClosed func() bool
	// IsOwn reports whether an address is a port of the cluster.
	IsOwn func(netip.AddrPort) bool
	// Address returns this host's IP:port in gossip.
	Address func() string
	// Peers returns how many other client services gossip lists. Nil stands for none.
	Peers func() int
	Log   interface {
		Infof(format string, args ...any)
		Warnf(format string, args ...any)
	}
}

// Registry is the catalog of services at one client service. Its methods may be called concurrently. An instance is one
// registration of a service, and a node is a host on which instances run.
type Registry struct {
	Options
	timing timing
	// mirror is this client service's copy of the catalog.
	mirror mirror
	// These say why the copy or the checker does not work; see Problem.
	mirrorProblem, checkerProblem atomic.Pointer[error]
	lateRenewals                  sync.Map // maps a kv.LeaseID to the time.Time until which renewLate retries
}

// New returns a registry. It has no copy of the catalog and no checker until Run is called.
func New(o Options) *Registry {
	return &Registry{Options: o, timing: realTiming,
		mirror: mirror{changed: make(chan struct{}, 1), dependentsChanged: make(chan struct{}, 1)}}
}

// ErrUnknown is wrapped by the error for a service ID or check ID that the node does not have.
var ErrUnknown = errors.New("unknown")

// Caller is a caller with the node whose instances it changes.
type Caller struct {
	store.Caller
	Node Node
	// fresh is the freshness with which change first reads an instance: linearizable, or else afterQuorum.
	fresh store.Freshness
}

// afterQuorum is the freshness of a read that follows a linearizable read of the same call. It needs no quorum: its
// state is at least as new as any that this node has served, so it has every write that was acknowledged before the
// call, and any write of the call itself.
var afterQuorum = store.Serializable

func (c Caller) unknownIDError(what, id string) error {
	return fmt.Errorf("%w %s ID %.100q on node %s", ErrUnknown, what, id, c.Node.Name)
}

// Registration is an instance to register. An empty ID stands for Name, and zero Weights for 1 and 1.
type Registration struct {
	Definition
	Lease kv.LeaseID
	// ReplaceChecks removes the checks that the definition lacks. As in Consul, it also ends a maintenance.
	ReplaceChecks bool
	// Health is the result of a check that the registrant runs itself, or nil. It holds until the next registration.
	Health *Result
}

// Register adds an instance to the caller's node, or replaces the instance with the same ID. Existing checks keep their
// status. If nothing differs, nothing is written.
func (r *Registry) Register(ctx context.Context, by Caller, request Registration) (updated *Instance, _ error) {
	d := request.Definition
	d.Node = by.Node
	d.setDefaults()
	err := d.validate()
	if request.Health != nil {
		err = cmp.Or(err, request.Health.Reported.Validate())
	}
	for _, c := range d.Checks {
		err = cmp.Or(err, r.admit(by, &c))
	}
	if err != nil {
		return nil, serve.Invalid(err, "")
	}
	edit := func(old *Instance) (*Instance, error) {
		if old != nil && old.Lease != 0 && request.Lease != 0 && old.Lease != request.Lease &&
			(old.Port != d.Port || old.Address != d.Address) {
			return nil, serve.Invalid(fmt.Errorf("field ID: a running instance with another address or port has the "+
				"ID %.100q on this host", d.ID), "choose another ID, or wait until its lease has ended")
		}
		updated = &Instance{Definition: d, Lease: request.Lease}
		if updated.Checks = nil; old != nil {
			updated.Checks, updated.Results = slices.Clone(old.Checks), slices.Clone(old.Results)
		}
		if request.ReplaceChecks {
			updated.keepOnly(d.Checks)
		} else if old != nil {
			updated.Maintenance, updated.StaticChecks = old.Maintenance, withChecks(old.StaticChecks, d.StaticChecks...)
		}
		for _, c := range d.Checks {
			updated.setCheck(c)
		}
		updated.setHealth(request.Health)
		return updated, nil
	}
	err = r.change(ctx, by, lookup{servicePointer(by.Node.Name, d.ID), d.key()}, edit)
	return updated, err
}

// admit returns an error unless the check is valid, and a checker would run it.
func (r *Registry) admit(by Caller, c *Check) error {
	if err := c.validate(); err != nil {
		return err
	}
	if c.needsChecker() && r.lacksUser(by.Caller) {
		return fmt.Errorf("fields HTTP, TCP and DeregisterCriticalServiceAfter are refused: %w", errNoUser)
	}
	if !c.isProbe() {
		return nil
	}
	return r.admitProbe(by.Node, c)
}

// user returns the login with which the catalog itself reads and writes (see Options.User).
func (r *Registry) user() store.Credentials {
	if r.User == (store.Credentials{}) && r.IsClosed != nil && r.IsClosed() {
		return store.Credentials{Certificate: kv.Root}
	}
	return r.User
}

// lacksUser reports whether the store needs users, judging by the caller, but the catalog has no working login.
func (r *Registry) lacksUser(by store.Caller) bool {
	return by.User != "" && (r.user() == store.Credentials{} || errors.Is(r.Problem(), errNoUser))
}

// changeService calls edit with a copy of the instance with an ID, and stores the result.
func (r *Registry) changeService(ctx context.Context, by Caller, id string, edit func(*Instance) *Instance) error {
	if err := validName("ServiceID", id); err != nil {
		return serve.Invalid(err, "")
	}
	return r.change(ctx, by, lookup{pointer: servicePointer(by.Node.Name, id)}, func(old *Instance) (*Instance, error) {
		if old == nil {
			return nil, by.unknownIDError("service", id)
		}
		return edit(old.clone()), nil
	})
}

// Deregister removes an instance and its checks.
func (r *Registry) Deregister(ctx context.Context, by Caller, id string) error {
	return r.changeService(ctx, by, id, func(*Instance) *Instance { return nil })
}

// SetMaintenance takes an instance out of service for a reason, or puts it back if the reason is "". An instance that
// is out of service keeps its first reason.
func (r *Registry) SetMaintenance(ctx context.Context, by Caller, id, reason string) error {
	return r.changeService(ctx, by, id, func(i *Instance) *Instance {
		if reason == "" || i.Maintenance == "" {
			i.Maintenance = truncateOutput(reason)
		}
		return i
	})
}

// truncateOutput cuts a text to maxOutputBytes of UTF-8.
func truncateOutput(text string) string {
	text = strings.ToValidUTF8(text, "\uFFFD")
	return strings.ToValidUTF8(text[:min(len(text), maxOutputBytes)], "")
}

// AddCheck adds a check to an instance, or replaces the check with the same ID.
func (r *Registry) AddCheck(ctx context.Context, by Caller, serviceID string, c Check) error {
	if err := r.admit(by, &c); err != nil {
		return serve.Invalid(err, "")
	}
	return r.changeService(ctx, by, serviceID, func(i *Instance) *Instance {
		i.setCheck(c)
		return i
	})
}

// changeCheck calls edit with the instance that has a check, and the check's index, which is -1 for a static check.
func (r *Registry) changeCheck(ctx context.Context, by Caller, id string,
	edit func(old *Instance, at int) (*Instance, error)) error {
	if err := validName("CheckID", id); err != nil {
		return serve.Invalid(err, "")
	}
	return r.change(ctx, by, lookup{pointer: checkPointer(by.Node.Name, id)}, func(old *Instance) (*Instance, error) {
		if old == nil || !slices.Contains(old.checkIDs(), id) {
			return nil, fmt.Errorf("%w; by default it is service:SERVICE-ID", by.unknownIDError("check", id))
		}
		return edit(old, old.findCheck(id))
	})
}

// RemoveCheck removes a check from its instance or its node. Removing the check of a maintenance ends the maintenance.
func (r *Registry) RemoveCheck(ctx context.Context, by Caller, id string) error {
	if serviceID, is := strings.CutPrefix(id, maintenancePrefix); is {
		return r.SetMaintenance(ctx, by, serviceID, "")
	}
	err := r.changeCheck(ctx, by, id, func(old *Instance, at int) (*Instance, error) {
		updated := old.clone()
		if updated.StaticChecks = withoutCheck(updated.StaticChecks, id); at >= 0 {
			updated.removeCheck(at)
		}
		return updated, nil
	})
	if !errors.Is(err, ErrUnknown) {
		return err
	}
	nodeErr := r.changeNode(ctx, by, func(n *Node) error {
		if findStatic(n.Checks, id) >= 0 {
			n.Checks, err = withoutCheck(n.Checks, id), nil
		}
		return nil // even without the check, so that changeNode finishes a removal that has failed halfway
	})
	return cmp.Or(nodeErr, err)
}

// Report sets the status of a TTL check, and restarts its TTL. A report that equals the last one changes no key.
func (r *Registry) Report(ctx context.Context, by Caller, id string, status Status, output string) error {
	if err := status.Validate(); err != nil {
		return serve.Invalid(err, "")
	}
	received, output := time.Now(), truncateOutput(output)
	err := r.changeCheck(ctx, by, id, func(old *Instance, at int) (*Instance, error) {
		if at < 0 || old.Checks[at].TTL == 0 {
			return nil, serve.Invalid(fmt.Errorf("check %.100q has no TTL, so it takes no reports", id), "")
		}
		if last := old.Results[at]; last.lease != 0 {
			if err := r.renew(ctx, by.Caller, last.lease); err != nil ||
				last.Reported == status && last.Output == output {
				return old, err
			}
		}
		updated := old.clone()
		updated.Results[at].Reported, updated.Results[at].Output = status, output
		return updated, nil
	})
	if isOutage(err) || ctx.Err() != nil {
		go r.renewLate(by, id, status, received)
	}
	return err
}

// isOutage reports whether err says that the cluster could not be reached or did not answer, and not that it refused
// the request.
func isOutage(err error) bool {
	return slices.Contains([]serve.Code{serve.NoQuorum, serve.NoAnswer, serve.NotApplied, serve.NotAppliedYet,
		serve.Unknown}, serve.CodeOf(err))
}

// renew renews a lease. It returns store.ErrConflict if the lease has ended.
func (r *Registry) renew(ctx context.Context, by store.Caller, lease kv.LeaseID) error {
	// The response for a lease has More set if the caller may not renew it, and a Count of 0 if it has ended.
	result, err := r.Store.Renew(ctx, by, []kv.LeaseID{lease})
	switch {
	case err != nil:
		return err
	case result.Responses[0].More:
		return serve.NewError(kv.FailDenied, fmt.Sprintf("user %q may not write this service", by.User), "")
	case result.Responses[0].Count == 0:
		return store.ErrConflict
	}
	return nil
}

// renewLate handles a report that came during an outage and changes no status. It tries to renew the lease until the
// report is as old as the TTL. Otherwise the lease might end before the next report.
func (r *Registry) renewLate(by Caller, id string, status Status, received time.Time) {
	ctx := r.Store.Life
	by.Unaudited = true
	i, _, err := r.load(ctx, by, store.Serializable, lookup{pointer: checkPointer(by.Node.Name, id)})
	if err != nil || i == nil || i.findCheck(id) < 0 {
		return // the caller has been told that the report failed
	}
	result, until := i.Results[i.findCheck(id)], received.Add(i.Checks[i.findCheck(id)].TTL)
	if result.Reported != status || result.lease == 0 {
		return
	}
	if _, running := r.lateRenewals.Swap(result.lease, until); running {
		return
	}
	for isOutage(r.renew(ctx, by.Caller, result.lease)) && ctx.Err() == nil {
		if last, _ := r.lateRenewals.Load(result.lease); time.Now().After(last.(time.Time)) {
			break
		}
	}
	r.lateRenewals.Delete(result.lease)
}
