package kube

// Kind classifies an Error.
type Kind string

// The kinds of errors.
const (
	BadConfig   Kind = "kubeconfig"    // the kubeconfig cannot be used
	NoContext   Kind = "no-context"    // the kubeconfig has no such context
	Unreachable Kind = "no-api-server" // the API server was not reached, so nothing was sent to a node
	Lost        Kind = "lost"          // the request was sent, and its outcome is unknown
	Forbidden   Kind = "forbidden"     // the API server denies this user the request
	NotDeployed Kind = "not-deployed"  // there are no nodes in the namespace
	NodeDown    Kind = "node-down"     // the node was not reached
)

// ProblemTypes is the prefix of the problem types in the responses that this package makes. A Kind follows it.
const ProblemTypes = "urn:paxosctl:"

// Error says why a request to a cluster or a node failed. The request may have reached the node only if Kind is Lost.
type Error struct {
	Kind   Kind
	Detail string // a sentence
	Hint   string // what the user can do, or ""
	Err    error  // the underlying error, or nil
}

// Error implements error.
func (e *Error) Error() string { return e.Detail }

// Unwrap returns the underlying error.
func (e *Error) Unwrap() error { return e.Err }

// AffectsCluster reports whether the error concerns the whole cluster, and not just one node.
func (e *Error) AffectsCluster() bool { return e.Kind != NodeDown && e.Kind != Lost }
