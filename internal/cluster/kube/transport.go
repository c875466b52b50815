package kube

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"path"
	"strings"
	"sync/atomic"

	"paxos/client/api"
)

// RoundTrip implements http.RoundTripper. It sends a request for a node's Service, such as client1:6000, or for a pod's
// address to the API server, which forwards it.
//
// Callers learn from httptrace whether a request may have reached the node. RoundTrip calls the trace's WroteHeaders
// only in that case, and not when the request reached only the API server. To the caller, a node that is down therefore
// looks like a refused connection.
func (c *Cluster) RoundTrip(request *http.Request) (*http.Response, error) {
	if c.portForwards != nil {
		return c.sendAsOperator(request)
	}
	to, err := c.target(request)
	if err != nil {
		return c.notForwarded(request, err)
	}
	if !survivesProxy(request.URL) {
		closeBody(request)
		return problemResponse(request, http.StatusBadRequest, c.pathError(request.URL)), nil
	}
	var connected atomic.Bool
	var written atomic.Int32 // copies of the request: a transport retries some requests by itself
	traced := httptrace.WithClientTrace(untracedContext{request.Context()}, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }, WroteHeaders: func() { written.Add(1) }})
	outgoing := request.Clone(traced)
	outgoing.URL, outgoing.Host = c.proxyURL(to.path, request.URL), ""
	outgoing.Header.Set(api.HeaderProgram, "paxosctl") // the API server forwards its own name as the Host
	response, err := c.transport.RoundTrip(outgoing)
	if err != nil {
		// HTTP/2 calls WroteHeaders only after the headers are sent, and does not wait for that call when the context
		// ends. So a cancelled request that had a connection may have arrived too.
		if written.Load() > 0 || connected.Load() && request.Context().Err() != nil {
			reportPossibleArrival(request)
			detail := fmt.Sprintf("%s gave no answer: %s", c.describeServer(), describeCause(err))
			return nil, &Error{Kind: Lost, Detail: detail, Err: err}
		}
		return nil, c.unreachable(err)
	}
	if err := c.proxyError(response, to); err != nil {
		if err.Kind == Lost || written.Load() > 1 {
			reportPossibleArrival(request)
		}
		return c.notForwarded(request, err)
	}
	reportPossibleArrival(request)
	response.Request = request
	return response, nil
}

// target is the node that a request is for.
type target struct {
	path string // the path of its proxy at the API server
	ip   string // "" for a Service
	node string // the node's id, or "" if it is unknown
	// replayable is set if the API server may have sent more than one copy of the request.
	replayable bool
}

// target finds the node that a request is for.
func (c *Cluster) target(request *http.Request) (target, error) {
	host, port := request.URL.Hostname(), request.URL.Port()
	to := target{replayable: isReplayable(request)}
	namespace := "/api/v1/namespaces/" + url.PathEscape(c.Namespace)
	if net.ParseIP(host) == nil {
		to.node = serviceName(host, c.Namespace)
		to.path = namespace + "/services/" + c.proxyScheme + url.PathEscape(to.node) + ":" + portName(port) + "/proxy"
		return to, nil
	}
	name, err := c.podAt(untracedContext{request.Context()}, host)
	if err != nil {
		return to, err
	}
	if name == "" {
		return to, &Error{Kind: NodeDown, Detail: fmt.Sprintf("no pod in the namespace %s has this address",
			c.Namespace), Hint: c.Kubectl("get pods -o wide") + " lists the pods"}
	}
	to.ip, to.node = host, c.nodeOf(name)
	to.path = namespace + "/pods/" + c.proxyScheme + url.PathEscape(name) + ":" + cmp.Or(port, "80") + "/proxy"
	return to, nil
}

func (c *Cluster) nodeOf(pod string) string {
	for _, n := range c.Nodes() {
		for _, p := range n.Pods {
			if p.Name == pod {
				return n.ID
			}
		}
	}
	return ""
}

// serviceName returns the name of a Service, given any of its DNS names.
func serviceName(host, namespace string) string {
	for _, suffix := range []string{".cluster.local", ".svc", "." + namespace} {
		host = strings.TrimSuffix(host, suffix)
	}
	return host
}

// portName returns how the proxy addresses a Service's port. Every node's Service names its role's port "http".
func portName(port string) string {
	for _, number := range ports {
		if port == fmt.Sprint(number) || port == "" {
			return "http"
		}
	}
	return port
}

// proxyURL returns the URL of a request at the API server's proxy. It keeps the escaping of the original path.
func (c *Cluster) proxyURL(proxy string, original *url.URL) *url.URL {
	u := *c.base
	u.RawPath = u.EscapedPath() + proxy + original.EscapedPath()
	u.Path += proxy + original.Path
	u.RawQuery = original.RawQuery
	return &u
}

// survivesProxy reports whether a path keeps its meaning through the API server's proxy. The proxy unescapes the path,
// cleans it as path.Clean does except for a trailing slash, and escapes it again. So two slashes become one, . and ..
// vanish, and %2F becomes a slash, which is harmless only in a key.
func survivesProxy(u *url.URL) bool {
	clean := path.Clean(u.Path)
	if strings.HasSuffix(u.Path, "/") && clean != "/" {
		clean += "/"
	}
	escaped := strings.Contains(strings.ToUpper(u.EscapedPath()), "%2F")
	return (u.Path == "" || u.Path == clean) && (!escaped || strings.HasPrefix(u.Path, "/kv/"))
}

func (c *Cluster) pathError(u *url.URL) *Error {
	return &Error{Detail: fmt.Sprintf("%s cannot pass the API server's proxy, which rewrites its slashes and dots; "+
		"nothing was sent", u.EscapedPath()),
		Hint: fmt.Sprintf("%s in another terminal, then --endpoints 127.0.0.1:6001", c.Kubectl("port-forward service/client1 6001:6000"))}
}

// notForwarded returns RoundTrip's result for a request that got no answer from the node. A Forbidden error becomes a
// 403 response, so that the caller does not retry. Any other error is returned as it is, like a network error.
func (c *Cluster) notForwarded(request *http.Request, err error) (*http.Response, error) {
	closeBody(request)
	if e, ok := errors.AsType[*Error](err); ok && e.Kind == Forbidden {
		return problemResponse(request, http.StatusForbidden, e), nil
	}
	return nil, err
}

// problemResponse returns e as an application/problem+json response, in the form that a node would send.
func problemResponse(request *http.Request, status int, e *Error) *http.Response {
	kind := cmp.Or(e.Kind, "no-way-through")
	text, _ := json.Marshal(map[string]any{
		"type":   ProblemTypes + string(kind),
		"title":  http.StatusText(status),
		"status": status,
		"detail": e.Detail,
		"hint":   e.Hint,
	})
	return &http.Response{
		Status:        fmt.Sprintf("%d %s", status, http.StatusText(status)),
		StatusCode:    status,
		Proto:         "HTTP/1.1",
		ProtoMajor:    1,
		ProtoMinor:    1,
		Header:        http.Header{"Content-Type": {"application/problem+json"}},
		Body:          io.NopCloser(bytes.NewReader(text)),
		ContentLength: int64(len(text)),
		Request:       request,
	}
}

// closeBody closes the body of a request that is not sent, as a RoundTripper must.
func closeBody(request *http.Request) {
	if request.Body != nil {
		_ = request.Body.Close()
	}
}

// reportPossibleArrival tells the caller's httptrace that the request may have reached the node.
func reportPossibleArrival(request *http.Request) {
	if trace := httptrace.ContextClientTrace(request.Context()); trace != nil && trace.WroteHeaders != nil {
		trace.WroteHeaders()
	}
}

// isReplayable reports whether net/http, here or in the API server, may resend the request by itself when a connection
// breaks. An error then describes only the last copy, and an earlier one may have arrived. The API server does not
// resend a request with a body.
func isReplayable(request *http.Request) bool {
	_, hasKey := request.Header["Idempotency-Key"] // for net/http, an empty header counts too
	_, hasXKey := request.Header["X-Idempotency-Key"]
	return request.ContentLength == 0 && (hasKey || hasXKey)
}

// untracedContext hides the caller's httptrace, which must not see the requests to the API server.
type untracedContext struct{ context.Context }

// Value hides all values, including the trace.
func (untracedContext) Value(any) any { return nil }
