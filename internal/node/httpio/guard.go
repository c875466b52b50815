package httpio

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"

	"paxos/client/api"
	"paxos/internal/node/config"
	"paxos/internal/node/serve"
)

// crossOrigin refuses changes that a page of another site asks for.
var crossOrigin = http.NewCrossOriginProtection()

// Guard refuses requests from web pages of other sites, before an endpoint sees them. Anybody who reaches a node's port
// may write, and any page can make a browser reach the ports of its machine. Programs send neither Origin nor
// Sec-Fetch-Site, and are not affected.
type Guard struct {
	// checksAll is set if the header Host is checked on all addresses, and not only on loopback. A container cannot
	// tell that its port is published on the loopback of its host.
	checksAll bool

	names     []string // allowed in addition to the names that no public web page can have
	allowsAny bool
}

// localSuffixes are not looked up in the public DNS, so no public web page can have such a name. They come from RFC
// 6761 and from Kubernetes Services, and ICANN reserves .internal for private use. A container reaches its host's
// loopback as host.docker.internal.
var localSuffixes = []string{".localhost", ".test", ".svc", ".cluster.local", ".internal", ".paxos-gossip"}

// NewGuard returns a guard that allows the names of --hosts, this node, its Services, its machine and its peers.
func NewGuard(s *config.Settings) *Guard {
	g := &Guard{checksAll: s.Insecure}
	add := func(name string) {
		g.allowsAny = g.allowsAny || name == "*"
		g.names = append(g.names, strings.TrimSuffix(name, "."))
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
	// Allow only these names in the namespace, because its name may equal a top-level domain, such as dev.
	if namespace := os.Getenv("POD_NAMESPACE"); namespace != "" {
		for _, service := range []string{string(s.ID), string(s.Role), "etcd", "consul"} {
			add(service + "." + namespace)
		}
	}
	return g
}

// allowsHost reports whether a request may name this host, with or without a port. The owner of a public domain can
// point it to 127.0.0.1 (DNS rebinding), and a browser then treats that owner's pages as this node's. IP addresses and
// names without a dot cannot be abused in this way.
func (g *Guard) allowsHost(host string) bool {
	if len(host) == 0 || host[0] == '[' || g.allowsAny {
		return true
	}
	if i := strings.LastIndexByte(host, ':'); i >= 0 {
		host = host[:i]
	}
	host = strings.TrimSuffix(host, ".")
	last := host[strings.LastIndexByte(host, '.')+1:]
	if len(last) == len(host) || len(last) > 0 && last[0] >= '0' && last[0] <= '9' {
		return true
	}
	for _, suffix := range localSuffixes {
		if len(host) > len(suffix) && strings.EqualFold(host[len(host)-len(suffix):], suffix) {
			return true
		}
	}
	for _, name := range g.names {
		if strings.EqualFold(host, name) {
			return true
		}
	}
	return false
}

// Refuse returns an error if a page of another site makes the request, or if a handler would misread its body.
// With anyHost, the header Host is not checked.
func (g *Guard) Refuse(r *http.Request, anyHost bool) error {
	anyHost = anyHost || r.Header.Get(api.HeaderProgram) != ""
	if (g.checksAll || OverLoopback(r)) && !g.allowsHost(r.Host) && !anyHost {
		return NewProblem("foreign-host", http.StatusMisdirectedRequest,
			fmt.Sprintf("%.100q is not a name of this node", r.Host),
			"use localhost or an IP address, or add that name to --hosts (PAXOS_HOSTS)")
	}
	if err := crossOrigin.Check(r); err != nil {
		return NewProblem("foreign-origin", http.StatusForbidden,
			"a page of another site tried to make a change: "+originOf(r),
			"nothing was changed; serve the page and this node under one name, through a proxy that passes on the "+
				"header Host (nginx: proxy_set_header Host $http_host;)")
	}
	return refuseBody(r)
}

func refuseBody(r *http.Request) error {
	if r.Method == http.MethodPut && len(r.Header.Values("Content-Range")) > 0 {
		return serve.Invalid(errors.New("header Content-Range: partial puts are not supported; "+
			"the body would replace the whole value"), "nothing was changed; send the whole value")
	}
	if r.ContentLength != 0 {
		for _, line := range r.Header.Values("Content-Encoding") {
			for coding := range strings.SplitSeq(line, ",") {
				coding = strings.TrimSpace(coding)
				// Some programs name the character set here; it changes no byte.
				if coding != "" && !strings.EqualFold(coding, "identity") && !strings.EqualFold(coding, "utf-8") {
					return NewProblem("unknown-encoding", http.StatusUnsupportedMediaType,
						fmt.Sprintf("header Content-Encoding: %.40q is not supported", coding),
						"send the body without encoding or, to store the encoded bytes, omit the header")
				}
			}
		}
	}
	return nil
}

// originOf describes the requesting page's site, from the headers that the browser has sent.
func originOf(r *http.Request) string {
	if origin := r.Header.Get("Origin"); origin != "" {
		return fmt.Sprintf("Origin is %.100q, Host is %.100q", origin, r.Host)
	}
	return fmt.Sprintf("Sec-Fetch-Site is %.40q", r.Header.Get("Sec-Fetch-Site"))
}

// OverLoopback reports whether a request arrived at a loopback address.
func OverLoopback(r *http.Request) bool {
	tcp, ok := r.Context().Value(http.LocalAddrContextKey).(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}
