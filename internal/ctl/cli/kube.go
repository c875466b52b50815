package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/base/human"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/kube"
	"paxos/internal/node/config"
	"paxos/internal/service"
	"paxos/paxos"
)

// KubeFlags holds the flags that select a cluster on Kubernetes.
type KubeFlags struct {
	Plugin    bool // the program runs as kubectl paxos, so --kube is the default
	Enabled   bool
	context   string
	namespace string
}

func (env *Env) kubeFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&env.Kube.Enabled, "kube", env.Kube.Plugin, "reach the cluster through Kubernetes' API server")
	cmd.Flags().StringVar(&env.Kube.context, "context", "",
		"context of the kubeconfig, implies --kube ($PAXOS_CONTEXT, else the current one)")
	cmd.Flags().StringVarP(&env.Kube.namespace, "namespace", "n", kube.DefaultNamespace,
		"with --kube: namespace of the nodes")
	env.CompleteFlag(cmd, "context", cobra.NoFileCompletions)
	env.CompleteFlag(cmd, "namespace", cobra.NoFileCompletions)
}

// resolveKube decides whether to use Kubernetes, and rejects flags that contradict each other.
func (env *Env) resolveKube(flags *pflag.FlagSet) error {
	kubeFlag := ""
	if flags.Changed("kube") && env.Kube.Enabled {
		kubeFlag = "--kube"
	}
	if flags.Changed("context") {
		if flags.Changed("kube") && !env.Kube.Enabled {
			return exit.Usagef("--context and --kube=false cannot be combined")
		}
		kubeFlag, env.Kube.Enabled = cmp.Or(kubeFlag, "--context"), true
	}
	for _, other := range []string{"endpoints", "data", "tls-ca", "tls-cert", "tls-key"} {
		if flags.Changed(other) {
			if kubeFlag != "" {
				return exit.Usagef("%s and --%s cannot be combined", kubeFlag, other)
			}
			env.Kube.Enabled = false // overrides the default of kubectl paxos
		}
	}
	env.Kube.context = cmp.Or(env.Kube.context, config.Variable("PAXOS_CONTEXT"))
	return nil
}

// discoveryTimeout limits listing the deployed nodes, including programs that fetch credentials.
const discoveryTimeout = 10 * time.Second

func (env *Env) findOnKube(ctx context.Context) (*Cluster, error) {
	c, err := kube.Open(kube.Options{Context: env.Kube.context, Namespace: env.Kube.namespace,
		Agent: "paxosctl/" + service.Version()})
	if err == nil {
		listCtx, cancel := context.WithTimeout(ctx, discoveryTimeout)
		defer cancel()
		if err = c.LoadNodes(listCtx); err == nil {
			err = c.ConfigureTLS(listCtx)
		}
	}
	if err != nil {
		return nil, kubeFailure(err)
	}
	p := &Cluster{Platform: kubePlatform{c}, apiServer: c}
	env.Cluster = p
	p.Endpoints = addressesWithRole(p.deployed(), paxos.ClientRole)
	if len(p.Endpoints) == 0 {
		return nil, exit.Errorf(exit.NotFound, "deploy first: "+c.DeployCommand(),
			"no client service is deployed in the namespace %s", c.Namespace)
	}
	if p.authorization, err = env.authorization(p); err != nil {
		return nil, err
	}
	if err = p.connect(p.Endpoints); err != nil {
		return nil, err
	}
	return p, nil
}

// connect makes p use the client services at addresses.
func (p *Cluster) connect(addresses []string) error {
	c, err := p.ClientFor(addresses)
	if err != nil {
		return err
	}
	if p.Client != nil {
		p.Close()
	}
	p.Client, p.Nodes = c, client.NodeClientOf(c)
	return nil
}

// ClientFor returns a client for addresses, with the cluster's transport and credentials.
func (p *Cluster) ClientFor(addresses []string) (*client.Client, error) {
	if !p.IsProxied() {
		options := append(slices.Clip(p.options), client.WithDialer(p.dial), client.WithCluster(p.id))
		if p.authorization != "" {
			options = append(options, client.WithAuthorization(p.authorization))
		}
		return client.New(p.withScheme(addresses), options...)
	}
	transport := kubeTransport{p.apiServer, p.authorization}
	return client.New(addresses, client.WithHTTPClient(&http.Client{Transport: transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}))
}

// withScheme puts http:// before the addresses if one of the endpoints has it. An explicit http:// is what allows the
// client to send credentials without TLS.
func (p *Cluster) withScheme(addresses []string) []string {
	if p.Secure || !slices.ContainsFunc(p.Endpoints, func(e string) bool { return strings.HasPrefix(e, "http://") }) {
		return addresses
	}
	result := slices.Clone(addresses)
	for i, address := range result {
		if !strings.Contains(address, "://") && !slices.Contains(p.Endpoints, address) {
			result[i] = "http://" + address
		}
	}
	return result
}

// AcceptsLogin reports whether a user can log in with a password.
func (p *Cluster) AcceptsLogin(ctx context.Context, name, password string) bool {
	other := *p
	other.authorization = client.Basic(name, password)
	c, err := other.ClientFor(p.Endpoints)
	if err != nil {
		return false
	}
	defer c.Close()
	login, err := c.Login(ctx, 0)
	return err == nil && login.Enabled && !login.OldPassword
}

// kubeTransport sends requests through the API server. The API server consumes the Authorization header, so the store's
// credentials travel in client.HeaderAuthorization.
type kubeTransport struct {
	*kube.Cluster
	authorization string
}

func (t kubeTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.authorization != "" {
		r = r.Clone(r.Context())
		r.Header.Set(client.HeaderAuthorization, t.authorization)
	}
	return t.Cluster.RoundTrip(r)
}

// kubeFailure maps an error of package kube to an exit code and a hint.
func kubeFailure(err error) error {
	var e *kube.Error
	if !errors.As(err, &e) {
		return err
	}
	code := exit.Unavailable
	switch e.Kind {
	case kube.BadConfig, kube.NoContext, kube.Forbidden:
		code = exit.Usage
	case kube.NotDeployed:
		code = exit.NotFound
	}
	return &exit.Error{Code: code, Hint: e.Hint, Err: errors.New(e.Detail)}
}

// CheckProxy returns an error if a failure of the API server prevented asking any node. With strict, it is enough that
// one node could not be asked. Callers that draw conclusions from a node's silence need that.
func CheckProxy(st diagnose.Status, strict bool) error {
	// clusterErr is a failure that concerns all nodes, such as a refusal by the API server. noAnswerErr is that of a
	// request that was sent to one node, and got no answer.
	var clusterErr, noAnswerErr *kube.Error
	asked := false // some request reached its node, or found that the node is down
	for _, n := range st.Nodes {
		switch kubeErr := proxyError(n.Err); {
		case kubeErr == nil, kubeErr.Kind == kube.NodeDown:
			asked = true
		case kubeErr.AffectsCluster():
			clusterErr = kubeErr
		default:
			noAnswerErr = kubeErr // blame the proxy only if all nodes fail
		}
	}
	switch {
	case clusterErr != nil && (strict || !asked):
		return kubeFailure(clusterErr)
	case noAnswerErr != nil && !asked:
		return exit.Errorf(exit.Unavailable, "no node answered through the API server: if kubectl get pods "+
			"works, the server's proxy may not reach the nodes (NetworkPolicies)", "%s", noAnswerErr.Detail)
	}
	return nil
}

// proxyError returns the failure of the API server that err contains, or nil. The API server's refusal arrives as a
// client.Problem, like a node's.
func proxyError(err error) *kube.Error {
	var kubeErr *kube.Error
	var problem *client.Problem
	switch {
	case errors.As(err, &kubeErr):
	case errors.As(err, &problem) && problem.Type == kube.ProblemTypes+string(kube.Forbidden):
		kubeErr = &kube.Error{Kind: kube.Forbidden, Detail: problem.Detail, Hint: problem.Hint, Err: err}
	}
	return kubeErr
}

// kubePlatform is the platform of a cluster on Kubernetes.
type kubePlatform struct{ *kube.Cluster }

func (k kubePlatform) Location() string {
	if k.Context != "" {
		return fmt.Sprintf("the cluster in namespace %s of context %s", k.Namespace, k.Context)
	}
	return "the cluster in namespace " + k.Namespace
}

func (k kubePlatform) Reload(ctx context.Context) { _ = k.LoadNodes(ctx) }

func (k kubePlatform) WhySilent(id paxos.NodeID) string {
	if n := k.Node(string(id)); !n.Up() {
		return n.State()
	}
	return ""
}

func (k kubePlatform) StartCommand(ids []paxos.NodeID) string {
	var scaled, others []string
	for _, id := range ids {
		switch n := k.Node(string(id)); {
		case n.Deployed && n.Replicas == 0 && !n.OnMachine():
			scaled = append(scaled, n.ID)
		default:
			if line := k.Remedy(n); line != "" && !slices.Contains(others, line) {
				others = append(others, line)
			}
		}
	}
	if len(scaled) > 0 {
		others = slices.Insert(others, 0, k.Kubectl("scale deployment "+strings.Join(scaled, " ")+" --replicas=1"))
	}
	return strings.Join(others, "; ")
}

func (k kubePlatform) Remedies() diagnose.Platform {
	return diagnose.Platform{State: k.WhySilent, Kubectl: k.Kubectl, LostClaim: kube.LostClaim,
		Start: func(_ string, ids []paxos.NodeID) string { return k.StartCommand(ids) }}
}

// deployed lists the nodes by the addresses of their Services.
func (k kubePlatform) deployed() (list []diagnose.Target) {
	for _, n := range k.Nodes() {
		list = append(list, diagnose.Target{ID: paxos.NodeID(n.ID), Role: paxos.RoleName(n.Role), Address: n.Address()})
	}
	return list
}

// addressOf returns a member's address from gossip, unless Kubernetes has replaced that pod.
func (k kubePlatform) addressOf(m client.Member) (string, bool) {
	n := k.Node(string(m.ID))
	host, _, err := net.SplitHostPort(m.REST)
	current := err == nil && slices.ContainsFunc(n.Pods, func(pod kube.Pod) bool { return pod.IP == host })
	if n.Role == "" || current {
		return m.REST, true
	}
	return n.Address(), true
}

func (k kubePlatform) outageHint(err error) string {
	listCtx, cancel := context.WithTimeout(context.Background(), diagnose.AnswerTimeout)
	defer cancel()
	k.Reload(listCtx)
	var down []paxos.NodeID
	for _, n := range k.Nodes() {
		if n.Role == string(paxos.ClientRole) && !n.Up() {
			down = append(down, paxos.NodeID(n.ID))
		}
	}
	if line := k.StartCommand(down); line != "" {
		return "nothing was changed; " + line
	}
	if e, ok := errors.AsType[*kube.Error](err); ok && e.Hint != "" {
		return "nothing was changed; " + strings.TrimPrefix(e.Hint, "nothing was changed; ")
	}
	return "nothing was changed; " + k.Kubectl("get pods") + " shows which nodes run"
}

// cmdPattern matches a paxosctl command in a text, and a flag that selects its cluster.
var cmdPattern = regexp.MustCompile(`\bpaxosctl (?:(?:user|role|auth|lease|member) )?[a-z][a-z-]*( --kube| --context)?`)

// AddClusterFlags adds the flags that select the current cluster to the commands in text.
func (env *Env) AddClusterFlags(text string) string {
	if !env.Cluster.IsProxied() {
		return env.addDataFlag(text)
	}
	return cmdPattern.ReplaceAllStringFunc(text, func(line string) string {
		verb := strings.TrimPrefix(line, "paxosctl ")
		if verb == "local" || verb == "certs" || verb == "logout" || strings.Contains(verb, " --") {
			return line
		}
		words := []string{"paxosctl", verb}
		if env.Kube.Plugin {
			words[0] = "kubectl paxos"
		}
		switch {
		case env.Kube.context != "":
			words = append(words, "--context", human.Quote(env.Kube.context))
		case !env.Kube.Plugin:
			words = append(words, "--kube")
		}
		if env.Kube.namespace != kube.DefaultNamespace {
			words = append(words, "-n", human.Quote(env.Kube.namespace))
		}
		return strings.Join(words, " ")
	})
}
