package kube

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"k8s.io/client-go/transport/spdy"
	"k8s.io/streaming/pkg/httpstream"
)

const (
	forwardProtocol = "portforward.k8s.io"
	forwardTimeout  = 10 * time.Second // for opening a port-forward, and again for the handshake in it
)

// forward connects to a node's Service or a pod's address as kubectl port-forward does, but opens no local port.
func (c *Cluster) forward(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(untracedContext{ctx}, forwardTimeout)
	defer cancel()
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	pod, to, err := c.runningPod(ctx, host)
	if err != nil {
		return nil, err
	}
	transport, upgrader, err := spdy.RoundTripperFor(c.config)
	if err != nil {
		return nil, c.unreachable(err)
	}
	path := "/api/v1/namespaces/" + url.PathEscape(c.Namespace) + "/pods/" + url.PathEscape(pod) + "/portforward"
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.base.String()+path, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set(httpstream.HeaderProtocolVersion, forwardProtocol)
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, c.unreachable(err)
	}
	defer func() { _ = response.Body.Close() }()
	session, err := upgrader.NewConnection(response)
	switch code := response.StatusCode; {
	case err == nil:
	case code == http.StatusUnauthorized, code == http.StatusForbidden:
		return nil, c.forbidden(code, err.Error())
	default:
		return nil, c.nodeDown(to, err.Error())
	}
	// A port-forward has an error stream and a data stream. The kubelet connects to the pod once both exist.
	header := func(kind string) http.Header {
		return http.Header{"Streamtype": {kind}, "Port": {port}, "Requestid": {"0"}}
	}
	var data io.ReadWriter
	errorStream, err := session.CreateStream(header("error"))
	if err == nil {
		data, err = session.CreateStream(header("data"))
	}
	if err != nil {
		_ = session.Close()
		return nil, c.nodeDown(to, err.Error())
	}
	return bridge(session, data, errorStream), nil
}

// bridge wraps the streams of a port-forward in a net.Conn, because they have no deadlines of their own. When either
// side ends, the session is closed, and reads and writes fail as on a closed connection.
func bridge(session io.Closer, data io.ReadWriter, errorStream io.Reader) net.Conn {
	callerEnd, streamEnd := net.Pipe()
	go func() { _, _ = io.Copy(io.Discard, errorStream) }() // an unread stream would stop the other one
	go func() {
		_, _ = io.Copy(streamEnd, data)
		_ = streamEnd.Close()
		_, _ = io.Copy(io.Discard, data)
	}()
	go func() {
		_, _ = io.Copy(data, streamEnd)
		_ = session.Close()
		_, _ = io.Copy(io.Discard, streamEnd)
	}()
	return callerEnd
}

// runningPod returns the newest running pod for host, which is a pod's IP address or the name of a node's Service.
func (c *Cluster) runningPod(ctx context.Context, host string) (string, target, error) {
	to := target{node: serviceName(host, c.Namespace)}
	if err := c.refresh(ctx); err != nil {
		return "", to, err
	}
	for _, n := range c.Nodes() {
		for _, p := range slices.Backward(n.Pods) {
			if p.Phase == "Running" && (p.IP == host || n.ID == to.node) {
				return p.Name, target{node: n.ID}, nil
			}
		}
	}
	return "", to, c.nodeDown(to, fmt.Sprintf("no pod runs at %s", host))
}

// refresh lists the nodes again, unless the last listing is newer than listInterval.
func (c *Cluster) refresh(ctx context.Context) error {
	if err := c.lockListing(ctx); err != nil {
		return err
	}
	defer c.unlockListing()
	if _, listedAt := c.cachedPod(""); time.Since(listedAt) < listInterval {
		return nil
	}
	return c.listNodes(ctx)
}
