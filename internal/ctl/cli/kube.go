package cli

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"paxos/client"
	"paxos/internal/ctl/exit"
	"paxos/internal/diagnose"
	"paxos/internal/human"
	"paxos/internal/kube"
	"paxos/internal/service"
	"paxos/paxos"
)

// KubeFlags are the flags of a cluster on Kubernetes.
type KubeFlags struct {
	Plugin    bool // this runs as kubectl paxos: Kubernetes is where the cluster is
	Enabled   bool
	context   string
	namespace string
}

// kubeFlags adds --kube and what goes with it.
func (env *Env) kubeFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&env.Kube.Enabled, "kube", env.Kube.Plugin,
		"the cluster is on Kubernetes: through its API server's proxy, as kubectl")
	cmd.Flags().StringVar(&env.Kube.context, "context", "",
		"context of the kubeconfig, implies --kube ($PAXOS_CONTEXT, else the current one)")
	cmd.Flags().StringVarP(&env.Kube.namespace, "namespace", "n", kube.DefaultNamespace,
		"with --kube: namespace of the nodes")
	_ = cmd.RegisterFlagCompletionFunc("context", cobra.NoFileCompletions)
	_ = cmd.RegisterFlagCompletionFunc("namespace", cobra.NoFileCompletions)
}

// resolveKube settles whether the cluster is on Kubernetes.
func (env *Env) resolveKube(cmd *cobra.Command) error {
	flags := cmd.Flags()
	if flags.Lookup("kube") == nil {
		return nil
	}
	said := ""
	if flags.Changed("kube") && env.Kube.Enabled {
		said = "--kube"
	}
	if flags.Changed("context") {
		if flags.Changed("kube") && !env.Kube.Enabled {
			return exit.Usagef("--context and --kube=false do not go together")
		}
		said, env.Kube.Enabled = cmp.Or(said, "--context"), true
	}
	for _, other := range []string{"endpoints", "data", "tls-ca", "tls-cert", "tls-key"} {
		if flags.Changed(other) {
			if said != "" {
				return exit.Usagef("%s and --%s do not go together", said, other)
			}
			env.Kube.Enabled = false // of kubectl paxos it is only the default
		}
	}
	if flags.Changed("namespace") && !env.Kube.Enabled {
		return exit.Usagef("--namespace is of a cluster on Kubernetes: say --kube too")
	}
	env.Kube.context = cmp.Or(env.Kube.context, os.Getenv("PAXOS_CONTEXT"))
	return nil
}

// discoveryTimeout is how long the API server may take to say who is deployed; programs
// that fetch credentials take their time too.
const discoveryTimeout = 10 * time.Second

// findOnKube gives the place on Kubernetes, whose nodes are those deployed there.
func (env *Env) findOnKube(ctx context.Context) (*Cluster, error) {
	c, err := kube.Open(kube.Options{Context: env.Kube.context, Namespace: env.Kube.namespace,
		Agent: "paxosctl/" + service.Version()})
	if err == nil {
		looking, cancel := context.WithTimeout(ctx, discoveryTimeout)
		defer cancel()
		if err = c.Look(looking); err == nil {
			err = c.Secure(looking)
		}
	}
	if err != nil {
		return nil, kubeFailure(err)
	}
	p := &Cluster{Kube: c}
	env.Cluster = p
	p.Endpoints = p.ofKube(paxos.ClientRole)
	if len(p.Endpoints) == 0 {
		return nil, exit.Errorf(exit.NotFound, "deploy first: "+c.Deploy(),
			"no client service is deployed in the namespace %s", c.Namespace)
	}
	if p.authorization, err = env.authorization(p); err != nil {
		return nil, err
	}
	if p.Client, err = p.ClientFor(p.Endpoints); err != nil {
		return nil, err
	}
	return p, nil
}

// ClientFor makes a client of nodes at these addresses, in the way of this place.
func (p *Cluster) ClientFor(addresses []string) (*client.Client, error) {
	if p.Kube == nil {
		options := p.options
		if p.authorization != "" {
			options = append(slices.Clip(options), client.WithAuthorization(p.authorization))
		}
		return client.New(addresses, options...)
	}
	return client.New(addresses, client.WithHTTPClient(&http.Client{Transport: kubeTransport{p.Kube, p.authorization},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}))
}

// kubeTransport sends requests through the API server, which takes the header Authorization for itself.
type kubeTransport struct {
	*kube.Cluster
	authorization string
}

// RoundTrip implements http.RoundTripper.
func (t kubeTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if t.authorization != "" {
		r = r.Clone(r.Context())
		r.Header.Set(client.HeaderAuthorization, t.authorization)
	}
	return t.Cluster.RoundTrip(r)
}

// kubeFailure gives the error of a cluster that cannot be found its exit code.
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

// CheckProxy is the error of nodes that the API server did not let be asked, nil if
// their silence is their own. Strict is for who draws conclusions from silence:
// one node that was not asked is too many, even if others answer.
func CheckProxy(st diagnose.Status, strict bool) error {
	var general, lost *kube.Error
	asked := false
	for _, n := range st.Nodes {
		switch way := proxyError(n.Err); {
		case way == nil, way.Kind == kube.NodeDown:
			asked = true
		case way.General():
			general = way
		default:
			lost = way // of a single node it may be its own silence, but not of all
		}
	}
	switch {
	case general != nil && (strict || !asked):
		return kubeFailure(general)
	case lost != nil && !asked:
		return exit.Errorf(exit.Unavailable, "no node was heard through it: does kubectl get pods answer? If it "+
			"does, its proxy may not reach the nodes (NetworkPolicies)", "%s", lost.Detail)
	}
	return nil
}

// proxyError is what stood between here and a node, nil if nothing did. A
// refusal by the API server comes as a node's would.
func proxyError(err error) *kube.Error {
	var way *kube.Error
	var problem *client.Problem
	switch {
	case errors.As(err, &way):
	case errors.As(err, &problem) && problem.Type == kube.ProblemTypes+string(kube.Forbidden):
		way = &kube.Error{Kind: kube.Forbidden, Detail: problem.Detail, Hint: problem.Hint, Err: err}
	}
	return way
}

// ofKube are the nodes of a role that are deployed, by the addresses of their
// Services.
func (p *Cluster) ofKube(role paxos.RoleName) (addresses []string) {
	for _, n := range p.Kube.Nodes() {
		if n.Role == string(role) {
			addresses = append(addresses, n.Address())
		}
	}
	return addresses
}

// addressOf is where a member is spoken to: where gossip says, unless that was the
// address of a pod that Kubernetes has replaced and gossip has not noticed.
func (p *Cluster) addressOf(m client.Member) string {
	if p.Kube == nil {
		return m.REST
	}
	n := p.Kube.Node(string(m.ID))
	host, _, err := net.SplitHostPort(m.REST)
	current := err == nil && slices.ContainsFunc(n.Pods, func(pod kube.Pod) bool { return pod.IP == host })
	if n.Role == "" || current {
		return m.REST
	}
	return n.Address()
}

// StartCommand is the command line that starts nodes again at this place, or tells
// why they do not run; "" where there is none.
func (env *Env) StartCommand(p *Cluster, ids []paxos.NodeID) string {
	switch {
	case p == nil || len(ids) == 0:
		return ""
	case p.Local != nil:
		return env.LocalCommand("start", ids)
	case p.Kube == nil:
		return ""
	}
	var scaled, others []string
	for _, id := range ids {
		switch n := p.Kube.Node(string(id)); {
		case n.Deployed && n.Replicas == 0:
			scaled = append(scaled, n.ID)
		default:
			if line := p.Kube.Remedy(n); line != "" && !slices.Contains(others, line) {
				others = append(others, line)
			}
		}
	}
	if len(scaled) > 0 {
		others = slices.Insert(others, 0, p.Kube.Kubectl("scale deployment "+strings.Join(scaled, " ")+" --replicas=1"))
	}
	return strings.Join(others, "; ")
}

// scaleHint is the hint when nobody answers on Kubernetes.
func (env *Env) scaleHint(err error) string {
	p := env.Cluster
	looking, cancel := context.WithTimeout(context.Background(), diagnose.AnswerTimeout)
	defer cancel()
	_ = p.Kube.Look(looking) // what was seen before is told if it cannot be seen now
	var down []paxos.NodeID
	for _, n := range p.Kube.Nodes() {
		if n.Role == string(paxos.ClientRole) && !n.Up() {
			down = append(down, paxos.NodeID(n.ID))
		}
	}
	if line := env.StartCommand(p, down); line != "" {
		return "nothing was changed; " + line
	}
	var e *kube.Error
	if errors.As(err, &e) && e.Hint != "" {
		return "nothing was changed; " + strings.TrimPrefix(e.Hint, "nothing was changed; ")
	}
	return "nothing was changed; " + p.Kube.Kubectl("get pods") + " shows which nodes run"
}

// ownVerb is a command line of ours in a text, and whether it says already where
// the cluster is.
var ownVerb = regexp.MustCompile(`\bpaxosctl (?:(?:user|role|auth|lease|member) )?[a-z][a-z-]*( --kube| --context)?`)

// Rewrite is a text with the command lines of ours as they are to be typed for the
// place that was spoken to.
func (env *Env) Rewrite(text string) string {
	if env.Cluster == nil || env.Cluster.Kube == nil {
		return env.withData(text)
	}
	return ownVerb.ReplaceAllStringFunc(text, func(line string) string {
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
