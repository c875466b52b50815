package kube

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
)

// status is the API server's own response (metav1.Status) when it does not forward a request, or gets no answer from
// the node.
type status struct {
	Kind       string `json:"kind"`
	APIVersion string `json:"apiVersion"`
	Message    string `json:"message"`
	Reason     string `json:"reason"`
}

// statusOf decodes a response body. It returns the zero status if the body is not a status.
func statusOf(contentType string, text []byte) status {
	var s status
	if !strings.HasPrefix(contentType, "application/json") || json.Unmarshal(text, &s) != nil ||
		s.Kind != "Status" || s.APIVersion != "v1" {
		return status{}
	}
	return s
}

// maxStatusBytes bounds how much of a body is read to recognise a status. A status is short.
const maxStatusBytes = 1 << 16

// proxyError returns an error if a response comes from the API server, and nil if it may come from the node. Nodes send
// all their errors as application/problem+json. If it returns an error, proxyError has closed the body.
func (c *Cluster) proxyError(response *http.Response, to target) *Error {
	contentType := response.Header.Get("Content-Type")
	if response.StatusCode < 400 || strings.HasPrefix(contentType, "application/problem+json") {
		return nil
	}
	if response.StatusCode == http.StatusTooManyRequests {
		_ = response.Body.Close()
		return &Error{Kind: NodeDown, Detail: c.describeServer() + " is overloaded and did not forward the request",
			Hint: "nothing was changed; try again later"}
	}
	if !strings.HasPrefix(contentType, "application/json") {
		return nil
	}
	text, err := io.ReadAll(io.LimitReader(response.Body, maxStatusBytes))
	s := statusOf(contentType, text)
	if s.Kind == "" || err != nil {
		response.Body = &rewoundBody{io.MultiReader(bytes.NewReader(text), response.Body), response.Body}
		return nil
	}
	_ = response.Body.Close()
	switch {
	case response.StatusCode == http.StatusUnauthorized, response.StatusCode == http.StatusForbidden:
		return c.forbidden(response.StatusCode, s.Message)
	case response.StatusCode >= 500 && !neverSent(s.Message, to.replayable):
		return &Error{Kind: Lost, Detail: fmt.Sprintf("the API server got no answer from the node: %s%s",
			s.Message, c.stateOf(to)), Hint: c.downHint(to)}
	}
	if to.ip != "" {
		c.invalidatePods(to.ip, response.StatusCode == http.StatusNotFound)
	}
	return c.nodeDown(to, s.Message)
}

// nodeDown returns the error for a node that was not reached.
func (c *Cluster) nodeDown(to target, why string) *Error {
	return &Error{Kind: NodeDown, Detail: why + c.stateOf(to), Hint: c.downHint(to)}
}

// neverSent reports whether the API server's error message proves that the request did not reach a node. A failed dial
// proves nothing for a replayable request, because an earlier copy may have arrived.
func neverSent(message string, replayable bool) bool {
	return strings.HasPrefix(message, "no endpoints available for service") || strings.HasPrefix(message, "no service port ") ||
		!replayable && strings.HasPrefix(message, "error trying to reach service: dial tcp ")
}

// stateOf returns the node's state on Kubernetes as a suffix for an error, or "" if the node is unknown or ready.
func (c *Cluster) stateOf(to target) string {
	n := c.Node(to.node)
	if n.Role == "" || n.Up() {
		return ""
	}
	return fmt.Sprintf(" (%s: %s)", n.ID, n.State())
}

func (c *Cluster) downHint(to target) string {
	n := c.Node(to.node)
	if n.Role == "" {
		return c.Kubectl("get deployments,pods") + " shows what is deployed"
	}
	return c.Remedy(n)
}

// lostClaim matches the scheduler's message for a pod whose PersistentVolumeClaim was deleted.
var lostClaim = regexp.MustCompile(`persistentvolumeclaim "[^"]*" not found`)

// LostClaim reports whether a node's state says that its PersistentVolumeClaim is missing.
func LostClaim(state string) bool { return lostClaim.MatchString(state) }

// Remedy returns the command line that starts a node, or that shows why it does not start. It returns "" if the node's
// pod is ready. If a learner has lost its claim, the deploy script creates a new one, and the learner fetches the state
// from another learner. An acceptor needs its own volume back.
func (c *Cluster) Remedy(n Node) string {
	switch {
	case len(n.Pods) == 0 && !n.Deployed:
		return c.DeployCommand()
	case n.OnMachine() && n.Replicas == 0:
		return c.Kubectl("scale " + n.scaleArgs)
	case n.OnMachine() && len(n.Pods) == 0:
		return c.Kubectl("describe statefulsets")
	case n.Deployed && n.Replicas == 0:
		return c.Kubectl("scale deployment " + n.ID + " --replicas=1")
	case len(n.Pods) == 0:
		return c.Kubectl("describe deployment " + n.ID)
	case n.Up():
		return ""
	}
	p := n.Pods[len(n.Pods)-1]
	if n.Role == "learner" && LostClaim(p.Why) {
		return c.DeployCommand()
	}
	if p.Restarts > 0 && p.Phase == "Running" {
		return c.Kubectl("logs " + p.Name + " --previous")
	}
	return c.Kubectl("describe pod " + p.Name)
}

// rewoundBody is a response body that returns the bytes already read from it, and then the rest.
type rewoundBody struct {
	io.Reader
	closer io.Closer
}

// Close implements io.Closer.
func (r *rewoundBody) Close() error { return r.closer.Close() }
