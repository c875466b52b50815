package rest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/config"
	"paxos/internal/metrics"
	"paxos/internal/rest/httpio"
)

// Whoever reaches a node's port may write, and a web browser reaches those on its
// own machine for every page that it shows. So pages of other sites are refused,
// before any endpoint sees the request. Programs send no Origin and no
// Sec-Fetch-Site, and notice nothing.

// crossOrigin refuses changes that a page of another site asks for. It keeps no
// state of a server: there is one rule.
var crossOrigin = http.NewCrossOriginProtection()

// hostNames are the names, beside those that no page can have, under which
// requests may come over loopback.
type hostNames struct {
	names [][]byte
	any   bool
}

// localSuffixes are not looked up in the public DNS, so no page can have such a name:
// those of RFC 6761, those of Services in a Kubernetes cluster, and .internal, which
// ICANN keeps for private use. A container reaches its host's loopback as
// host.docker.internal.
var localSuffixes = [][]byte{[]byte(".localhost"), []byte(".test"), []byte(".svc"), []byte(".cluster.local"),
	[]byte(".internal")}

// newHostNames takes the names from the settings: those given for it, and those
// of this node, of its machine and of the other nodes.
func newHostNames(s *config.Settings) *hostNames {
	h := &hostNames{}
	add := func(name string) {
		h.any = h.any || name == "*"
		h.names = append(h.names, []byte(strings.TrimSuffix(name, ".")))
	}
	for _, name := range s.Hosts {
		add(name)
	}
	addresses := []string{s.Listen, s.Advertise}
	for _, peer := range s.Peers {
		_, address, _ := strings.Cut(peer, "=")
		addresses = append(addresses, address)
	}
	for _, address := range addresses {
		if host, _, err := net.SplitHostPort(address); err == nil {
			add(host)
		}
	}
	if name, err := os.Hostname(); err == nil {
		add(name)
	}
	return h
}

// own reports whether a request that came over loopback may name this host, with
// or without a port. What the owner of a public domain can let point to
// 127.0.0.1 (DNS rebinding) is not own: a page from there counts as one of ours
// to the browser. An address, and a name without a dot, is nobody's domain.
func (h *hostNames) own(host []byte) bool {
	if len(host) == 0 || host[0] == '[' || h.any {
		return true
	}
	if i := bytes.LastIndexByte(host, ':'); i >= 0 {
		host = host[:i]
	}
	host = bytes.TrimSuffix(host, []byte{'.'})
	last := host[bytes.LastIndexByte(host, '.')+1:]
	if len(last) == len(host) || len(last) > 0 && last[0] >= '0' && last[0] <= '9' {
		return true
	}
	for _, suffix := range localSuffixes {
		if len(host) > len(suffix) && bytes.EqualFold(host[len(host)-len(suffix):], suffix) {
			return true
		}
	}
	for _, name := range h.names {
		if bytes.EqualFold(host, name) {
			return true
		}
	}
	return false
}

// guard returns middleware that refuses requests from pages of other sites, requests without the TLS that the node
// requires, and bodies that a handler would misread. It counts these requests in refused, not in their route's metric.
func (s *Server) guard(refused *metrics.Route) gin.HandlerFunc {
	return func(c *gin.Context) {
		begun := time.Now()
		err := s.unwelcome(c.Request)
		if err == nil {
			return
		}
		if httpio.Problem(err).Status == http.StatusUnsupportedMediaType {
			c.Header("Accept-Encoding", "identity")
		}
		httpio.Fail(c, err)
		refused.Answered(c.Writer.Status(), time.Since(begun), false)
	}
}

func (s *Server) unwelcome(r *http.Request) error {
	if s.Settings.TLS.ForAll() && !httpio.IsSecure(r.Context()) {
		return httpio.NewProblem("needs-tls", http.StatusBadRequest, "this port is for TLS only",
			"use https:// and the cluster's authority; what was sent was readable on its way")
	}
	// No page can ask for a stream between nodes: browsers set Upgrade themselves.
	if err := s.refusePage(r, httpio.StreamAsked(r) != ""); err != nil {
		return err
	}
	return refuseBody(r)
}

// RefuseForeign refuses what a page of another site asks for, or a body that is not as it seems. It is for the other
// ports of this node.
func (s *Server) RefuseForeign(r *http.Request) error {
	return cmp.Or(s.refusePage(r, false), refuseBody(r))
}

func (s *Server) refusePage(r *http.Request, anyHost bool) error {
	if overLoopback(r) && !s.hosts.own([]byte(r.Host)) && !anyHost {
		return httpio.NewProblem("foreign-host", http.StatusMisdirectedRequest,
			fmt.Sprintf("%.100q is no name of this node", r.Host),
			"use localhost or an address; if a proxy on this machine passes its own name on, give that name with "+
				"--hosts (PAXOS_HOSTS)")
	}
	if err := crossOrigin.Check(r); err != nil {
		return httpio.NewProblem("foreign-origin", http.StatusForbidden,
			"a page of another site asks for a change here: "+originOf(r),
			"nothing was changed; serve the page and this node under one name, through a proxy")
	}
	return nil
}

func refuseBody(r *http.Request) error {
	if r.Method == http.MethodPut && len(r.Header.Values("Content-Range")) > 0 {
		return httpio.BadRequest(errors.New("header Content-Range: a part cannot be put; the body would replace the "+
			"whole value"), "nothing was changed; send the whole value")
	}
	if r.ContentLength != 0 {
		for _, line := range r.Header.Values("Content-Encoding") {
			for coding := range strings.SplitSeq(line, ",") {
				coding = strings.TrimSpace(coding)
				// Some programs name the character set here; it changes no byte.
				if coding != "" && !strings.EqualFold(coding, "identity") && !strings.EqualFold(coding, "utf-8") {
					return httpio.NewProblem("unknown-encoding", http.StatusUnsupportedMediaType,
						fmt.Sprintf("header Content-Encoding: bodies coded with %.40q are not taken", coding),
						"send the body as it is; or, to store coded bytes, leave the header out")
				}
			}
		}
	}
	return nil
}

// originOf names the page's site, as far as the browser tells.
func originOf(r *http.Request) string {
	if origin := r.Header.Get("Origin"); origin != "" {
		return fmt.Sprintf("Origin is %.100q, Host is %.100q", origin, r.Host)
	}
	return fmt.Sprintf("Sec-Fetch-Site is %.40q", r.Header.Get("Sec-Fetch-Site"))
}

func overLoopback(r *http.Request) bool {
	address, _ := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	return isLoopback(address)
}

func isLoopback(address net.Addr) bool {
	tcp, ok := address.(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}
