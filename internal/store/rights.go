package store

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node/serve"
	"paxos/internal/security/access"
	"paxos/paxos"
)

// A learner checks each read against the users in the state that it reads. That state may be older than rights that the
// learner has applied before, or may lack the users that the node needs (Shared.NeedsUsers). The learner is then
// "locked", and serves only operators.

// UnknownRights is the argument of RequireRights for a learner that cannot tell which revision of the users it has
// applied before. The learner is then locked until it has caught up.
const UnknownRights = math.MaxUint64

// operator is the identity of an operator at a locked learner. No user's login has the generation 0.
var operator = kv.Identity{User: kv.Root}

// A locked learner cannot sign a token for an operator, because its state may have no key. It returns operatorToken in
// its place, which proves nothing: see Caller.ForwardedCredentials. operatorTTL is too short for the login to be
// cached.
const operatorToken, operatorTTL = "operator", time.Minute

// operatorLogin returns an operator's login at a node that serves only operators.
func operatorLogin() Login {
	return Login{Identity: operator, Root: true, Token: operatorToken, Until: time.Now().Add(operatorTTL)}
}

// ForwardedCredentials returns the credentials of a request that this caller forwards to a learner. It treats
// operatorToken from a client service as root's certificate, because a client service sends that token only after it
// has seen an operator's certificate. Never call ForwardedCredentials for a login, where a client service forwards
// whatever a user has sent.
func (c Caller) ForwardedCredentials(proof Credentials) Credentials {
	if c.IsService && proof.Token == operatorToken {
		return Credentials{Certificate: kv.Root}
	}
	return proof
}

// IsLocked reports whether the login comes from a learner that serves only operators.
func (l Login) IsLocked() bool { return l.Identity == operator }

// NeedsUsers reports whether the node relies on logins to keep outsiders out, and so serves only operators while users
// are not enabled. A node on loopback needs users only if its cluster was created closed, or may yet be.
func (n *Shared) NeedsUsers() bool {
	if !n.Settings.IsProtected() || n.Settings.TLS.NeedsCertificate() {
		return false
	}
	cluster := n.Cluster()
	return cluster.IsZero() || cluster.IsClosed() || n.Settings.IsReachable()
}

// NeedsUsersFromOperator reports whether the node needs users that only an operator can enable. A cluster that was
// created closed enables them itself. Any other must not, because that would lock out its programs at all nodes.
func (n *Shared) NeedsUsersFromOperator() bool {
	return n.NeedsUsers() && !n.Cluster().IsZero() && !n.Cluster().IsClosed()
}

// UsersMissing returns the error of a node that needs users, while its cluster has none.
func (n *Shared) UsersMissing() *serve.Error {
	return serve.NewError(serve.Behind,
		fmt.Sprintf("%s serves only operators: it has no --insecure, and finds no users enabled", n.Settings.ID),
		access.UsersAdvice)
}

// usersGuard is the Authority of a client service, which asks learners. A learner with other settings may answer that
// no login is needed, and the state machine would then apply anybody's write. If this node needs users, the guard
// answers as a locked learner does instead.
type usersGuard struct {
	Authority
	node *Shared
}

func (g usersGuard) Login(ctx context.Context, c Credentials, ttl time.Duration) (Login, error) {
	login, err := g.Authority.Login(ctx, c, ttl)
	switch {
	case err != nil || login.User != "" || !g.node.NeedsUsers():
		return login, err
	case c == Credentials{Certificate: kv.Root}:
		return operatorLogin(), nil
	}
	return Login{}, g.node.UsersMissing()
}

// PrepareChange returns the command to submit for a change of users, or why the change is refused. Without TLS nobody
// can log in with a certificate, so the returned command fails if it would leave root without a password login.
func (n *Shared) PrepareChange(change any) (any, error) {
	if deletion, ok := change.(kv.DeleteUser); ok && n.Version() >= paxos.CredentialsVersion {
		change = kv.DeleteUser{Name: deletion.Name, Now: Now()}
	}
	if fail := kv.CheckVersion(change, n.Version()); fail != nil {
		return nil, FailureError(fail)
	}
	if _, disables := change.(kv.DisableUsers); disables && n.NeedsUsers() {
		return nil, serve.Invalid(errors.New("this cluster is closed, and needs its users"),
			"nothing was changed; to open it to anybody, first restart all nodes with --insecure (PAXOS_INSECURE=true)")
	}
	if n.Settings.TLS.On() {
		return change, nil
	}
	return kv.KeepRootLogin(change), nil
}

// RequireRights locks the learner until the revision of its users (kv.Users.Revision) is at least revision, which may
// be UnknownRights. Call it before the loop runs.
func (r *Reader) RequireRights(revision uint64) { r.minUsersRevision.Store(revision) }

// observeUsers makes the users of the present state visible to other goroutines. Once a learner with UnknownRights has
// caught up, it also records their revision as the required one. It must be called in the loop.
func (r *Reader) observeUsers() {
	users := r.Machine.Users()
	if users != r.users.Load() {
		r.users.Store(users)
	}
	if r.minUsersRevision.Load() == UnknownRights && r.Learner.Status().CaughtUp {
		r.minUsersRevision.Store(users.Revision())
	}
}

// IsLocked reports whether the learner's present state is only for operators.
func (r *Reader) IsLocked() bool {
	users := r.users.Load()
	return users == nil || r.isLockedWith(users)
}

// UsersState returns the value for api.Health.Users.
func (r *Reader) UsersState() string {
	switch users := r.users.Load(); {
	case users != nil && r.isMissingUsers(users):
		return api.UsersMissing
	case users == nil || r.isLockedWith(users):
		return api.UsersPending
	case users.Enabled():
		return api.UsersEnabled
	}
	return api.UsersDisabled
}

// isMissingUsers reports whether the learner stays locked until an operator enables users.
func (r *Reader) isMissingUsers(users *kv.Users) bool {
	return !users.Enabled() && users.Revision() >= r.minUsersRevision.Load() && r.NeedsUsersFromOperator()
}

func (r *Reader) isLockedWith(users *kv.Users) bool {
	return users.Revision() < r.minUsersRevision.Load() || !users.Enabled() && r.NeedsUsers()
}

// admit returns an error if these users leave the learner locked, and the caller is not an operator.
func (r *Reader) admit(users *kv.Users, who kv.Identity) error {
	if who == operator || !r.isLockedWith(users) {
		return nil
	}
	if r.Cluster().IsZero() {
		return r.NoCluster()
	}
	if r.isMissingUsers(users) {
		return r.UsersMissing()
	}
	hint := "try again; if no quorum returns, use an operator's certificate, or see paxosctl recover"
	if !r.Settings.TLS.On() {
		hint = "try again; if no quorum returns, see paxosctl recover"
	}
	return serve.NewError(serve.Behind,
		fmt.Sprintf("%s has not applied the cluster's newest users and rights yet, so it serves only operators",
			r.Settings.ID), hint)
}

// CheckRoot returns an error unless the caller may see all of a state with these users.
func (r *Reader) CheckRoot(users *kv.Users, who kv.Identity) error {
	if err := r.admit(users, who); err != nil {
		return err
	}
	if !users.IsRoot(who) {
		return FailureError(users.RootNeeded(who))
	}
	return nil
}

// stateWithUsers is a *kv.View, or in the loop the *kv.Machine.
type stateWithUsers interface {
	Users() *kv.Users
	As(kv.Identity) (kv.UserView, *kv.Failure)
}

// viewAs returns a state as a caller may see it.
func (r *Reader) viewAs(view stateWithUsers, by Caller) (kv.UserView, error) {
	if err := r.admit(view.Users(), by.Identity); err != nil {
		return kv.UserView{}, err
	}
	if err := r.CheckToken(by); err != nil {
		return kv.UserView{}, err
	}
	user, fail := view.As(by.Identity)
	if fail != nil {
		return kv.UserView{}, FailureError(fail)
	}
	return user, nil
}
