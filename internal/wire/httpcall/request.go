// Package httpcall sends one HTTP request to one node, and says what a failure means: whether the request was refused,
// was certainly not applied, or has an unknown outcome.
//
// It knows no route, and does not retry. The Go client (package client) and the client for nodes (package nodeclient)
// are built on it.
package httpcall

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"paxos/internal/base/silence"
)

// The limits of a call.
const (
	DefaultTimeout = 10 * time.Second // for a call without a deadline
	MaxAnswerBytes = 64 << 20
	maxNodeTimeout = 60 * time.Second // the longest timeout that a node accepts
)

// Request describes a call, independently of the address that it is sent to.
type Request struct {
	Method, Path string
	Query        url.Values
	Header       http.Header
	Body         io.Reader     // JSON, unless Header has a Content-Type; may be nil
	Timeout      time.Duration // sent as ?timeout=, unless it is 0
	IsWrite      bool          // it may change the state
	IsStoreCall  bool          // it goes to the key-value store
	OKStatus     int           // an error status whose body is a normal answer, or 0
	MaxBytes     int64         // of the answer; 0 means MaxAnswerBytes
}

// NodeTimeout returns the Timeout for a call that has this much time left. It is short enough for the node's answer to
// arrive in time.
func NodeTimeout(left time.Duration) time.Duration {
	left -= min(100*time.Millisecond, left/4)
	return min(max(left, time.Millisecond), maxNodeTimeout).Round(time.Microsecond)
}

// BaseURL returns the URL of an address, which is a host:port or a URL. A host:port becomes https if isSecure is set.
func BaseURL(address string, isSecure bool) (string, error) {
	text := strings.TrimRight(strings.TrimSpace(address), "/")
	if !strings.Contains(text, "://") {
		if _, port, err := net.SplitHostPort(text); err != nil || port == "" {
			return "", fmt.Errorf("address %q is not host:port", address)
		}
		scheme := "http://"
		if isSecure {
			scheme = "https://"
		}
		text = scheme + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery != "" {
		return "", fmt.Errorf("address %q is neither host:port nor an http URL", address)
	}
	return text, nil
}

// Send sends the request to the URL base, and returns the result of h.Do.
func (r Request) Send(ctx context.Context, h *http.Client, base string) (*http.Response, error) {
	query := url.Values{}
	maps.Copy(query, r.Query)
	if r.Timeout != 0 {
		query.Set("timeout", r.Timeout.String())
	}
	target := base + r.Path
	if len(query) > 0 {
		target += "?" + query.Encode()
	}
	request, err := http.NewRequestWithContext(ctx, r.Method, target, r.Body)
	if err != nil {
		return nil, err
	}
	if r.Body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	maps.Copy(request.Header, r.Header)
	return h.Do(request) // #nosec G704 -- the address is that of a node of the cluster
}

// Open is like Send, but returns an *Error if there is no response, or if it is a refusal. The caller must close the
// response's body.
func (r Request) Open(ctx context.Context, h *http.Client, base string) (*http.Response, error) {
	var connected, written atomic.Bool
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }, WroteHeaders: func() { written.Store(true) }})
	start := time.Now()
	response, err := r.Send(traced, h, base)
	if err != nil {
		class := ErrUnavailable // the request is a read, or no node received it
		switch {
		case silence.CertRejected(err):
			class = ErrDenied
		// HTTP/2 calls WroteHeaders only after the write, and may return at the deadline before that. So a timeout
		// after connecting is unknown too.
		case r.IsWrite && (written.Load() || connected.Load() && ctx.Err() != nil):
			class = ErrUnknown
		}
		return nil, NewError(class, silence.Describe(base, time.Since(start), err))
	}
	if response.StatusCode < 300 || response.StatusCode == r.OKStatus && !isProblem(response) {
		return response, nil
	}
	text, err := r.read(response, base)
	if err != nil {
		return nil, err
	}
	return nil, r.Refusal(ProblemOf(response, text))
}

// Do is like Open, but returns the whole body of the response, and its header.
func (r Request) Do(ctx context.Context, h *http.Client, base string) ([]byte, http.Header, error) {
	response, err := r.Open(ctx, h, base)
	if err != nil {
		return nil, nil, err
	}
	text, err := r.read(response, base)
	return text, response.Header, err
}

// read returns the body of a response, and closes it.
func (r Request) read(response *http.Response, base string) ([]byte, error) {
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(response.Body, cmp.Or(r.MaxBytes, MaxAnswerBytes)))
	if err != nil {
		return nil, r.Unreadable(base, err)
	}
	return text, nil
}
