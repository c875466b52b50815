package kube

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"
)

const (
	// listInterval is how long a listing is trusted for an unknown pod address, or for a port-forward.
	listInterval = 500 * time.Millisecond
	// maxResponseBytes bounds an object that is read from the API server.
	maxResponseBytes = 64 << 20
)

// LoadNodes lists the deployed nodes and their pods, and caches them for Nodes and RoundTrip.
func (c *Cluster) LoadNodes(ctx context.Context) error {
	if err := c.lockListing(ctx); err != nil {
		return err
	}
	defer c.unlockListing()
	return c.listNodes(ctx)
}

// lockListing waits until no other goroutine is listing the nodes, or until ctx ends. If it returns nil, the caller
// must call unlockListing.
func (c *Cluster) lockListing(ctx context.Context) error {
	select {
	case c.listing <- struct{}{}:
		return nil
	case <-ctx.Done():
		return c.unreachable(ctx.Err())
	}
}

func (c *Cluster) unlockListing() { <-c.listing }

// listNodes does the work of LoadNodes. The caller must have called lockListing.
func (c *Cluster) listNodes(ctx context.Context) error {
	var deployments deploymentList
	var pods podList
	done := make(chan error, 1)
	go func() {
		done <- c.get(ctx, "/apis/apps/v1/namespaces/"+url.PathEscape(c.Namespace)+"/deployments", &deployments)
	}()
	err := c.get(ctx, "/api/v1/namespaces/"+url.PathEscape(c.Namespace)+"/pods", &pods)
	if other := <-done; err == nil {
		err = other
	}
	if err != nil {
		return err
	}
	nodes := nodesOf(deployments.Items, pods.Items)
	if len(nodes) == 0 {
		nodes = c.listMachines(ctx, pods.Items)
	}
	if len(nodes) == 0 {
		return c.notDeployed(ctx)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes, c.pods, c.listedAt = nodes, map[string]string{}, time.Now()
	for _, n := range nodes {
		for _, p := range n.Pods {
			if p.IP != "" && p.Phase != "Succeeded" && p.Phase != "Failed" {
				c.pods[p.IP] = p.Name
			}
		}
	}
	return nil
}

// notDeployed returns the error for a namespace without nodes. The error says if the namespace itself is missing.
func (c *Cluster) notDeployed(ctx context.Context) error {
	detail := fmt.Sprintf("there are no nodes in the namespace %s", c.Namespace)
	var failure *Error
	err := c.get(ctx, "/api/v1/namespaces/"+url.PathEscape(c.Namespace), &struct{}{})
	if errors.As(err, &failure) && failure.Kind == NotDeployed {
		detail = fmt.Sprintf("there is no namespace %s", c.Namespace)
	}
	if c.Context != "" {
		detail += " of context " + c.Context
	}
	return &Error{Kind: NotDeployed, Detail: detail,
		Hint: "name another namespace with -n, install the chart, or deploy first: " + c.DeployCommand()}
}

// get reads an object from the API server.
func (c *Cluster) get(ctx context.Context, path string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base.String()+path, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Accept", "application/json")
	response, err := c.transport.RoundTrip(request)
	if err != nil {
		return c.unreachable(err)
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxResponseBytes))
	if err != nil {
		return c.unreachable(err)
	}
	if response.StatusCode != http.StatusOK {
		return c.responseError(response, text, "reading "+path)
	}
	if err := json.Unmarshal(text, into); err != nil {
		return c.unreachable(fmt.Errorf("its answer to %s cannot be read: %w", path, err))
	}
	return nil
}

func (c *Cluster) unreachable(err error) error {
	detail := fmt.Sprintf("%s cannot be reached: %v", c.describeServer(), describeCause(err))
	return &Error{Kind: Unreachable, Detail: detail,
		Hint: "nothing was changed; is Kubernetes running? See " + c.Kubectl("get pods"), Err: err}
}

// describeCause returns the text of a network error, without the request's method and URL.
func describeCause(err error) string {
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		err = urlErr.Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return "no answer in time"
	}
	return err.Error()
}

// responseError returns the error for a failed request to the API server itself, as opposed to a proxied request.
func (c *Cluster) responseError(response *http.Response, text []byte, what string) error {
	message := statusOf(response.Header.Get("Content-Type"), text).Message
	if message == "" {
		message = response.Status
	}
	switch response.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden:
		return c.forbidden(response.StatusCode, message)
	case http.StatusNotFound:
		return &Error{Kind: NotDeployed, Detail: fmt.Sprintf("%s: %s", c.describeServer(), message),
			Hint: "deploy first: " + c.DeployCommand()}
	}
	return c.unreachable(fmt.Errorf("%s: %s", what, message))
}

func (c *Cluster) forbidden(code int, message string) *Error {
	detail := fmt.Sprintf("%s refuses: %s", c.describeServer(), message)
	if code == http.StatusUnauthorized {
		return &Error{Kind: Forbidden, Detail: detail,
			Hint: "the API server does not know the context's user: see kubectl config view"}
	}
	return &Error{Kind: Forbidden, Detail: detail,
		Hint: "you need list on pods and deployments, and get, create, update and delete on pods/proxy and " +
			"services/proxy, in the namespace " + c.Namespace + "; with TLS also create on pods/portforward"}
}

// Nodes returns the nodes of the last listing.
func (c *Cluster) Nodes() []Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes
}

// Node returns the node with this id. If the last listing lacks it, only the ID is set.
func (c *Cluster) Node(id string) Node {
	for _, n := range c.Nodes() {
		if n.ID == id {
			return n
		}
	}
	return Node{ID: id}
}

// podAt returns the name of the pod with an IP address, or "" if there is none. It lists the nodes again after
// invalidatePods, or if the address is unknown and the last listing is older than listInterval.
func (c *Cluster) podAt(ctx context.Context, ip string) (string, error) {
	if name, listedAt := c.cachedPod(ip); name != "" && !listedAt.IsZero() {
		return name, nil
	}
	if err := c.lockListing(ctx); err != nil {
		return "", err
	}
	defer c.unlockListing()
	// Another request may have listed the nodes while this one waited.
	name, listedAt := c.cachedPod(ip)
	if !listedAt.IsZero() && (name != "" || time.Since(listedAt) < listInterval) {
		return name, nil
	}
	if err := c.listNodes(ctx); err != nil {
		return "", err
	}
	name, _ = c.cachedPod(ip)
	return name, nil
}

// cachedPod returns the name of the pod at ip in the last listing, or "", and the time of that listing.
func (c *Cluster) cachedPod(ip string) (string, time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pods[ip], c.listedAt
}

// invalidatePods makes the next request to any pod list the nodes again. It removes ip from the cache only if its pod
// is gone: a pod that does not answer may just be starting.
func (c *Cluster) invalidatePods(ip string, gone bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.listedAt = time.Time{}
	if gone {
		delete(c.pods, ip)
	}
}
