package catalog

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"syscall"
	"time"

	"paxos/internal/base/network"
)

const (
	defaultTimeout = 10 * time.Second
	maxTimeout     = time.Minute
	// redialTimeout is the dial timeout for a host that was silent last time. TCP repeats a lost SYN at growing
	// intervals, so a long attempt would be slow to notice that the host is back.
	redialTimeout = 2 * time.Second
)

// reach says how far a probe got. The numbers are stored on disk.
type reach int

const (
	unprobed reach = iota // the address is not allowed
	silent                // nothing came back, or the name was not resolved
	rejected              // the connection was refused, by the host or by a firewall
	answered              // the instance has answered, healthy or not
)

// outcome is the result of one probe, and how far the probe got.
type outcome struct {
	Result
	Reach reach `json:"reach"`
}

// probe runs a check once, for an instance that was registered at the host origin. wasSilent says that the last probe
// got no answer (see redialTimeout).
func (r *Registry) probe(ctx context.Context, origin string, c Check, wasSilent bool) outcome {
	found := c.run(ctx, func(ctx context.Context) (net.Conn, error) {
		to, err := r.resolve(ctx, origin, c)
		if err != nil {
			return nil, err
		}
		if wasSilent {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, redialTimeout)
			defer cancel()
		}
		return r.Network.DialAny(ctx, to)
	})
	host, _, _ := c.target()
	if found.Reach == rejected && hasLoopback(literalAddresses(host)) && !hasLoopback(literalAddresses(origin)) {
		found.Output += " at " + origin + "; a server that listens only on loopback needs paxosctl service run --check"
	}
	return found
}

// ParseProbe returns the check of an http or https URL, or of tcp://HOST:PORT.
func ParseProbe(url string) (c Check, ok bool) {
	c = Check{HTTP: url}
	if address, isTCP := strings.CutPrefix(url, "tcp://"); isTCP {
		c = Check{TCP: address}
	}
	_, _, err := c.target()
	return c, err == nil
}

// ProbeLocally runs a probe once on the instance's own host, where no rule limits the addresses.
func (c Check) ProbeLocally(ctx context.Context, n *network.Network) Result {
	return c.run(ctx, func(ctx context.Context) (net.Conn, error) {
		host, port, err := c.target()
		if err != nil {
			return nil, err
		}
		ips, err := resolveHost(ctx, n, host)
		if err != nil {
			return nil, err
		}
		var to []netip.AddrPort
		for _, ip := range ips {
			to = append(to, netip.AddrPortFrom(ip, port))
		}
		return n.DialAny(ctx, to)
	}).Result
}

func (c Check) run(ctx context.Context, dial func(context.Context) (net.Conn, error)) outcome {
	ctx, cancel := context.WithTimeout(ctx, min(cmp.Or(c.Timeout, defaultTimeout), maxTimeout))
	defer cancel()
	conn, err := dial(ctx)
	switch {
	case errors.As(err, new(refusal)):
		return outcome{failureResult(err), unprobed}
	case errors.Is(err, syscall.ECONNREFUSED):
		return outcome{failureResult(err), rejected}
	case err != nil:
		return outcome{failureResult(err), silent}
	}
	defer conn.Close()
	if c.TCP != "" {
		return outcome{Result{Reported: Passing, Output: "connected"}, answered}
	}
	result := probeHTTP(ctx, c, conn)
	if result.Reported == Critical && ctx.Err() != nil { // a path may pass a handshake and lose larger packets
		return outcome{result, silent}
	}
	return outcome{result, answered}
}

// probeHTTP makes one request on conn. A bare transport follows no redirect and uses no proxy.
func probeHTTP(ctx context.Context, c Check, conn net.Conn) Result {
	request, err := http.NewRequestWithContext(ctx, c.Method, c.HTTP, nil)
	if err != nil {
		return failureResult(err)
	}
	for name, values := range c.Header {
		request.Header[http.CanonicalHeaderKey(name)] = values
	}
	request.Header.Set("User-Agent", "Paxos health check") // so that a probe cannot pose as a client
	request.Host = request.Header.Get("Host")
	if password, has := request.URL.User.Password(); has {
		request.SetBasicAuth(request.URL.User.Username(), password)
	}
	transport := &http.Transport{
		DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		// #nosec G402 -- the registrant asks for it, and nothing of the response is kept
		TLSClientConfig:        &tls.Config{ServerName: c.TLSServerName, InsecureSkipVerify: c.TLSSkipVerify},
		DisableKeepAlives:      true,
		MaxResponseHeaderBytes: MaxDefinitionBytes,
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return failureResult(err)
	}
	defer response.Body.Close()
	result := Result{Reported: Critical, Output: fmt.Sprintf("HTTP status %d", response.StatusCode)}
	if code := response.StatusCode; code/100 == 2 {
		result.Reported = Passing
	} else if code == http.StatusTooManyRequests {
		result.Reported = Warning
	}
	return result
}

// failureResult returns a critical result that names only the kind of err, because the error's text may quote the
// response.
func failureResult(err error) Result {
	result := Result{Reported: Critical, Output: "the connection or the request failed"}
	refused, isRefusal := errors.AsType[refusal](err)
	switch {
	case isRefusal:
		result.Output = "not probed: " + string(refused)
	case errors.As(err, new(*net.DNSError)):
		result.Output = "the host name was not resolved"
	case errors.Is(err, context.DeadlineExceeded):
		result.Output = "timeout"
	case errors.Is(err, syscall.ECONNREFUSED):
		result.Output = "connection refused"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		result.Output = "the TLS certificate was not accepted"
	case errors.As(err, new(tls.RecordHeaderError)):
		result.Output = "the server does not speak TLS"
	}
	return result
}
