package config

import (
	"fmt"
	"net"
	"net/url"
	"strconv"

	"github.com/spf13/pflag"

	"paxos/paxos"
)

// mostURLBytes bounds --etcd-advertise, which must fit into gossip's metadata.
const mostURLBytes = 160

// edgeFlags declares where a client service answers programs written for other systems.
func (s *Settings) edgeFlags(set *pflag.FlagSet) {
	if !s.mayBe(paxos.ClientRole) {
		return
	}
	set.StringVar(&s.EtcdListen, "etcd-listen", "",
		"host:port for etcd's v3 API, usually port 2379 (default: none)")
	set.StringVar(&s.EtcdAdvertise, "etcd-advertise", "",
		"URL that etcd clients see in the member list (default: the host of --advertise, the port of --etcd-listen)")
	set.StringVar(&s.ConsulListen, "consul-listen", "",
		"host:port for Consul's API, usually port 8500 (default: none)")
	set.StringVar(&s.DNSListen, "dns-listen", "",
		"host:port for DNS about registered services, over UDP and TCP, usually port 8600 (default: none)")
	s.Catalog.flags(set)
}

func (s *Settings) checkEdges() error {
	for _, a := range [][2]string{{"--etcd-listen", s.EtcdListen}, {"--consul-listen", s.ConsulListen},
		{"--dns-listen", s.DNSListen}} {
		if _, _, err := hostPort(a[0], a[1]); a[1] != "" && err != nil {
			return err
		}
	}
	if err := s.Catalog.check(); err != nil || s.EtcdAdvertise == "" {
		return err
	}
	u, err := url.Parse(s.EtcdAdvertise)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Port() == "" ||
		s.EtcdAdvertise != u.Scheme+"://"+u.Host || len(s.EtcdAdvertise) > mostURLBytes {
		return fmt.Errorf("--etcd-advertise: %q is not http://host:port or https://host:port of at most %d bytes",
			s.EtcdAdvertise, mostURLBytes)
	}
	_, port, err := hostPort("--etcd-advertise", u.Host)
	if err == nil && port == 0 {
		return fmt.Errorf("--etcd-advertise: %q has no port that others could use", u.Host)
	}
	return err
}

// EtcdURL is where etcd's clients reach this node, if it listens for them at this address.
func (s *Settings) EtcdURL(listening *net.TCPAddr) string {
	if s.EtcdAdvertise != "" {
		return s.EtcdAdvertise
	}
	host, _, _ := net.SplitHostPort(s.Advertise)
	if !listening.IP.IsUnspecified() {
		host = listening.IP.String()
	}
	u := url.URL{Scheme: "http", Host: net.JoinHostPort(host, strconv.Itoa(listening.Port))}
	if s.TLS.On() {
		u.Scheme = "https"
	}
	return u.String()
}
