package kube

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
)

// Options select a cluster.
type Options struct {
	Context   string // the kubeconfig's context; "" means the current one
	Namespace string // "" means DefaultNamespace
	Agent     string // the User-Agent of requests
}

// DefaultNamespace is the nodes' namespace, unless Options name another.
const DefaultNamespace = "paxos"

// Cluster is a cluster on Kubernetes, reached through its API server. It is safe for concurrent use.
type Cluster struct {
	Context   string // "" inside a pod, where there is no kubeconfig
	Namespace string
	Server    string // the API server's URL, without a password

	base      *url.URL
	config    *rest.Config
	transport http.RoundTripper

	// ConfigureTLS sets these.
	proxyScheme  string          // "https:" if the proxy must use TLS towards the nodes
	portForwards *http.Transport // nil without an operator's certificate

	listing  chan struct{} // a lock whose wait can be cancelled: see lockListing
	mu       sync.Mutex
	listedAt time.Time // zero after invalidatePods
	nodes    []Node
	pods     map[string]string // pod names by IP address
}

// Open reads the API server's address and the credentials from the kubeconfig. It sends no request.
func Open(o Options) (*Cluster, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	rules.WarnIfAllMissing = false
	loader := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules,
		&clientcmd.ConfigOverrides{CurrentContext: o.Context})
	raw, err := loader.RawConfig()
	if err != nil {
		return nil, &Error{Kind: BadConfig, Detail: "the kubeconfig cannot be read: " + err.Error(),
			Hint: "kubectl config view reads the same files", Err: err}
	}
	name := cmp.Or(o.Context, raw.CurrentContext)
	if _, exists := raw.Contexts[name]; name != "" && !exists {
		return nil, noContext(name, slices.Sorted(maps.Keys(raw.Contexts)))
	}
	config, err := loader.ClientConfig()
	if err != nil {
		if name == "" {
			return nil, noContext("", slices.Sorted(maps.Keys(raw.Contexts)))
		}
		return nil, &Error{Kind: BadConfig,
			Detail: fmt.Sprintf("the context %q of the kubeconfig cannot be used: %v", name, err),
			Hint:   "kubectl config view shows it", Err: err}
	}
	config.UserAgent, config.DisableCompression = o.Agent, true
	base, _, err := rest.DefaultServerUrlFor(config)
	if err != nil {
		// Leave out err: it quotes the address, including any password.
		return nil, &Error{Kind: BadConfig,
			Detail: fmt.Sprintf("the address of the API server of context %q is neither host:port nor a URL", name),
			Hint:   "kubectl config view shows it"}
	}
	transport, err := rest.TransportFor(config)
	if err != nil {
		return nil, &Error{Kind: BadConfig, Detail: fmt.Sprintf("the credentials of context %q: %v", name, err),
			Hint: "kubectl config view shows it", Err: err}
	}
	base.Path, base.RawPath = strings.TrimRight(base.Path, "/"), ""
	return &Cluster{Context: name, Namespace: cmp.Or(o.Namespace, DefaultNamespace), Server: base.Redacted(),
		base: base, config: config, transport: transport, listing: make(chan struct{}, 1)}, nil
}

func noContext(name string, available []string) error {
	if len(available) == 0 {
		detail := "there is no kubeconfig with a context"
		if name != "" {
			detail = fmt.Sprintf("there is no context %q, because there is no kubeconfig", name)
		}
		return &Error{Kind: NoContext, Detail: detail, Hint: "the kubeconfig is $KUBECONFIG or ~/.kube/config; " +
			"scripts/deploy-paxos-k8s.sh creates a cluster and its context"}
	}
	hint := "there are " + strings.Join(available, ", ")
	if len(available) == 1 {
		hint = "there is " + available[0]
	}
	if name == "" {
		return &Error{Kind: NoContext, Detail: "the kubeconfig has no current context",
			Hint: "name one with --context; " + hint}
	}
	return &Error{Kind: NoContext, Detail: fmt.Sprintf("the kubeconfig has no context %q", name), Hint: hint}
}

// Kubectl returns a kubectl command line for this cluster's context and namespace, for use in hints.
func (c *Cluster) Kubectl(args string) string {
	line := "kubectl "
	if c.Context != "" {
		line += "--context " + c.Context + " "
	}
	return line + "-n " + c.Namespace + " " + args
}

// DeployCommand returns the command line that deploys the nodes.
func (c *Cluster) DeployCommand() string {
	if c.Context == "" {
		return "scripts/deploy-paxos-k8s.sh"
	}
	return "scripts/deploy-paxos-k8s.sh --context " + c.Context
}

// describeServer names the API server in messages.
func (c *Cluster) describeServer() string {
	if c.Context == "" {
		return "the API server at " + c.Server
	}
	return fmt.Sprintf("the API server of context %s at %s", c.Context, c.Server)
}

// CloseIdleConnections closes idle port-forwards and connections. http.Client.CloseIdleConnections calls it.
func (c *Cluster) CloseIdleConnections() {
	if c.portForwards != nil {
		c.portForwards.CloseIdleConnections()
	}
	if t, ok := c.transport.(interface{ CloseIdleConnections() }); ok {
		t.CloseIdleConnections()
	}
}
