package cli

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/kube"
	"paxos/internal/security/tlsnet"
	"paxos/internal/wire/httpcall"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// Cluster is the cluster that a command talks to, with a client for its client services.
type Cluster struct {
	*client.Client                    // calls the client services
	Platform                          // runs the nodes
	Nodes          *nodeclient.Client // calls single nodes, over the connections of Client
	Endpoints      []string
	NodeAddress    string                // the address of --node, which Client then uses; otherwise ""
	Secure         bool                  // the nodes speak TLS
	tlsFiles       client.TLSFiles       // if Secure
	options        []client.Option       // for clients of nodes that are not on Kubernetes
	authorization  string                // the Authorization header, or ""
	awaitMembers   func([]client.Member) // resolves host names; nil on Kubernetes
	apiServer      *kube.Cluster         // carries all requests; nil if they go straight to the nodes

	// These fields keep requests from reaching another cluster.
	dial  client.DialFunc // for a local cluster, refuses other processes at its ports
	id    paxos.ClusterID // sent with every request, unless zero
	blank bool            // the nodes must have no cluster yet
}

// FromCluster finds the cluster, and returns the result of run. The context of run ends at --timeout. For a command
// that retries until then (the annotation "tries"), it prints a note if the answer is slow.
func FromCluster[T any](env *Env, cmd *cobra.Command, run func(context.Context, *Cluster) (T, error)) (T, error) {
	ctx, cancel := env.CommandContext(cmd)
	defer cancel()
	p, err := env.FindCluster(ctx)
	if err != nil {
		return *new(T), err
	}
	defer func() { cancel(); p.Close() }()
	if cmd.Annotations["tries"] != "" {
		defer env.WarnIfSlow()()
	}
	return run(ctx, p)
}

// WithCluster is FromCluster without a result.
func (env *Env) WithCluster(cmd *cobra.Command, run func(context.Context, *Cluster) error) error {
	_, err := FromCluster(env, cmd, func(ctx context.Context, p *Cluster) (any, error) { return nil, run(ctx, p) })
	return err
}

// FindCluster returns the cluster that the flags and environment variables select. The type target states the rules.
func (env *Env) FindCluster(ctx context.Context) (*Cluster, error) {
	p, err := env.findCluster(ctx)
	if err != nil || env.node == "" {
		return p, err
	}
	if err := env.useNode(ctx, p); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

func (env *Env) findCluster(ctx context.Context) (*Cluster, error) {
	given := env.target.endpoints
	if err := cmp.Or(env.target.err, given.checkForm()); err != nil {
		return nil, err
	}
	if env.Kube.Enabled {
		return env.findOnKube(ctx)
	}
	p, saved, err := env.locate()
	if err != nil {
		return nil, err
	}
	files, secure, err := env.tlsFor(saved, given)
	if err != nil {
		return nil, err
	}
	if p.tlsFiles = files; secure {
		p.Secure, p.options, given.secure = true, []client.Option{client.WithTLSFiles(files)}, true
	}
	if p.authorization, err = env.authorization(p); err != nil {
		return nil, err
	}
	if err = p.connect(p.Endpoints); errors.Is(err, client.ErrPlainCredentials) {
		return nil, exit.Errorf(exit.Usage, "nothing was sent; --tls-ca FILE or $PAXOS_TLS_CA turns TLS on",
			"%s: %w", given.source, err)
	} else if err != nil {
		return nil, exit.Usagef("%s: %w", given.source, err)
	}
	env.awaitEndpoints(ctx, p)
	if err := given.checkPrefixes(ctx, p.Nodes); err != nil {
		return nil, err
	}
	env.Cluster = p
	if err := env.checkBlank(ctx, p); err != nil {
		p.Close()
		return nil, err
	}
	return p, nil
}

// startHint returns a specific hint for when no client service answers, or fallback if it has none.
func (env *Env) startHint(err error, fallback string) string {
	if hint := env.tlsHint(err); hint != "" && !env.Cluster.IsProxied() {
		return hint
	}
	return cmp.Or(env.Platform().outageHint(err), fallback)
}

// Nodes lists the nodes that gossip knows, and those that the platform has deployed although they do not run.
func (env *Env) Nodes(ctx context.Context, p *Cluster) ([]diagnose.Target, error) {
	found, err := env.GossipMembers(ctx, p)
	deployed := p.deployed()
	if err != nil && len(deployed) == 0 || httpcall.IsCertificateRefused(err) {
		return nil, err
	}
	// Make nodes of other clusters refuse our requests, unless the platform lists the nodes. Every node that it lists
	// must be examined, even if the node has another cluster's directory.
	if len(deployed) == 0 {
		p.Nodes.Bind(found.Lineage)
	}
	var list []diagnose.Target
	for _, m := range found.Members {
		if address, belongs := p.addressOf(m); belongs {
			list = append(list, diagnose.Target{ID: m.ID, Role: m.Role, Address: address, Gossip: m.State})
		}
	}
	for _, n := range deployed {
		if !slices.ContainsFunc(list, func(t diagnose.Target) bool { return t.ID == n.ID }) {
			list = append(list, n)
		}
	}
	slices.SortFunc(list, diagnose.Target.Compare)
	return list, nil
}

// GossipMembers asks the client services for the members. If none answers, it asks the other known nodes.
func (env *Env) GossipMembers(ctx context.Context, p *Cluster) (client.Members, error) {
	found, err := p.Members(ctx)
	if p.awaitMembers != nil {
		p.awaitMembers(found.Members)
	}
	if err == nil {
		return found, nil
	}
	others := slices.Concat(env.addresses(p, paxos.ProposerRole), env.addresses(p, paxos.AcceptorRole),
		env.addresses(p, paxos.LearnerRole))
	if len(others) == 0 {
		return found, err
	}
	c, clientErr := p.ClientFor(others)
	if clientErr != nil {
		return found, exit.Usagef("%w", clientErr)
	}
	defer c.Close()
	if members, otherErr := c.Members(ctx); otherErr == nil {
		return members, nil
	}
	return found, err
}

// addresses returns a role's addresses from flags, the environment or the platform, without gossip.
func (env *Env) addresses(p *Cluster, role paxos.RoleName) []string {
	given := map[paxos.RoleName][]string{paxos.ProposerRole: env.proposers, paxos.AcceptorRole: env.acceptors}[role]
	switch deployed := p.deployed(); {
	case len(given) > 0:
		return given
	case len(deployed) > 0:
		return addressesWithRole(deployed, role)
	case len(env.endpoints) > 0 || env.DataGiven: // flags override variables
		return nil
	}
	return FromEnvironment("PAXOS_" + strings.ToUpper(string(role)) + "_ENDPOINTS")
}

// AddressesOf returns a role's addresses, both given and discovered. It also binds p to the cluster's id, so that nodes
// of other clusters refuse its requests.
func (env *Env) AddressesOf(ctx context.Context, p *Cluster, role paxos.RoleName) ([]string, error) {
	list := env.addresses(p, role)
	if p.IsProxied() && len(list) > 0 {
		return list, nil // gossip would list the same nodes again, by their pods' addresses
	}
	found, err := env.GossipMembers(ctx, p)
	if err != nil && len(list) == 0 || httpcall.IsCertificateRefused(err) {
		return nil, err
	}
	p.Nodes.Bind(found.Lineage)
	for _, m := range found.Members {
		if m.Role == role && m.State != "left" && !slices.Contains(list, m.REST) {
			list = append(list, m.REST)
		}
	}
	return list, nil
}

func (env *Env) ProposersFlag(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&env.proposers, "proposers", nil, "host:port of proposers ($PAXOS_PROPOSER_ENDPOINTS)")
}

func (env *Env) AcceptorsFlag(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&env.acceptors, "acceptors", nil, "host:port of acceptors ($PAXOS_ACCEPTOR_ENDPOINTS)")
}

// Authorization returns the header with the user's credentials, or "".
func (p *Cluster) Authorization() string { return p.authorization }

// AuthorityFile returns the file of the trusted authorities, or "" without TLS and on Kubernetes.
func (p *Cluster) AuthorityFile() string { return p.tlsFiles.Authorities }

// Transport returns a transport that reaches the nodes on Kubernetes or with TLS. It adds no login.
func (p *Cluster) Transport() (http.RoundTripper, error) {
	if p.IsProxied() {
		return p.apiServer, nil
	}
	_, err := p.tlsFiles.Config()
	transport := &http.Transport{DisableCompression: true, DialContext: p.dial, DialTLSContext: p.dialTLS}
	return tlsnet.Dialer{Cluster: func() paxos.Lineage { return paxos.Lineage{Cluster: p.id} }}.Bind(transport), err
}

// IsProxied reports whether requests reach the nodes through Kubernetes' API server. p may be nil.
func (p *Cluster) IsProxied() bool { return p != nil && p.apiServer != nil }

// Examine asks all nodes for their health concurrently.
func Examine(ctx context.Context, p *Cluster, list []diagnose.Target) diagnose.Status {
	shortCtx, cancel := context.WithTimeout(ctx, p.AnswerTimeout())
	defer cancel()
	return diagnose.Examine(list, func(t diagnose.Target) diagnose.NodeStatus {
		status := fetchStatus(shortCtx, p, t)
		isEndpoint := slices.ContainsFunc(p.Endpoints, func(e string) bool { return strings.HasSuffix(e, t.Address) })
		if status.Health == nil && t.Role == paxos.ClientRole && !p.IsProxied() && !isEndpoint {
			return retryAtEndpoints(ctx, p, status)
		}
		return status
	})
}

// AnswerTimeout returns how long to wait for one node's answer. It is longer on Kubernetes, where a port-forward may
// have to open first.
func (p *Cluster) AnswerTimeout() time.Duration {
	if p.IsProxied() {
		return 3 * diagnose.AnswerTimeout
	}
	return diagnose.AnswerTimeout
}

// lostKeysAt returns the quoted keys whose values a learner has lost. /health hides them, and only an operator may list
// them. It includes keys whose current value is lost, or whose value the learner needs to apply the next slot.
func lostKeysAt(ctx context.Context, p *Cluster, address string) (quoted []string) {
	const limit = 20
	losses, _ := p.Nodes.Losses(ctx, address) // on error, explain points to the learner's log
	for _, v := range losses.Values {
		if (v.Current || v.Awaited) && len(quoted) < limit {
			quoted = append(quoted, strconv.Quote(string(v.Key)))
		}
	}
	return quoted
}

// fetchStatus returns a node's status. If the node is silent, the platform supplies the reason where it can.
func fetchStatus(ctx context.Context, p *Cluster, t diagnose.Target) diagnose.NodeStatus {
	h, err := p.Nodes.Health(ctx, t.Address)
	if d := h.Disk; d != nil && d.LostValues > 0 && len(d.LostKeys) == 0 {
		d.LostKeys = lostKeysAt(ctx, p, t.Address)
	}
	status := diagnose.StatusOf(t, h, err)
	if err != nil {
		status.Problem = cmp.Or(p.WhySilent(t.ID), Sentence(err))
	}
	return status
}

// RunWithCluster returns a RunE function that finds the cluster and calls run. It is for commands that have nothing to
// check before they connect.
func (env *Env) RunWithCluster(
	run func(context.Context, *Cluster, []string) error,
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		return env.WithCluster(cmd, func(ctx context.Context, p *Cluster) error { return run(ctx, p, args) })
	}
}
