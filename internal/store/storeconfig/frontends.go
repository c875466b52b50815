package storeconfig

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"

	"github.com/spf13/pflag"

	"paxos/internal/node/config"
	"paxos/internal/security/tlsnet"
	"paxos/paxos"
)

// maxURLBytes bounds --etcd-advertise, which must fit into gossip's metadata.
const maxURLBytes = 160

// frontEndFlags declares the flags of a client service's front ends for etcd, Consul and DNS.
func (s *Settings) frontEndFlags(set *pflag.FlagSet) {
	if !s.MayBe(paxos.ClientRole) {
		return
	}
	set.StringVar(&s.EtcdListen, "etcd-listen", "",
		"host:port for etcd's v3 API, usually port 2379 (default: none)")
	set.StringVar(&s.EtcdAdvertise, "etcd-advertise", "",
		"URL that etcd clients see in the member list (default: the host of --advertise, the port of --etcd-listen)")
	config.FileVar(set, &s.EtcdTLS.Certificate, "etcd-tls-cert",
		"file with a certificate for the etcd port alone, as etcd's --cert-file (default: the node's TLS)")
	config.FileVar(set, &s.EtcdTLS.Key, "etcd-tls-key", "file with that certificate's key, as etcd's --key-file")
	config.FileVar(set, &s.EtcdTLS.Authorities, "etcd-tls-ca", "file with authorities, as etcd's --trusted-ca-file: "+
		"callers of the etcd port need a certificate of these; needs --tls-require certificates")
	config.FileVar(set, &s.EtcdTLS.Revoked, "etcd-tls-crl",
		"file with revoked certificates, as etcd's --client-crl-file")
	set.StringVar(&s.ConsulListen, "consul-listen", "",
		"host:port for Consul's API, usually port 8500 (default: none)")
	set.StringVar(&s.DNSListen, "dns-listen", "",
		"host:port for DNS about registered services, over UDP and TCP, usually port 8600 (default: none)")
	s.Catalog.flags(set)
}

func (s *Settings) checkFrontEnds() error {
	for _, address := range []*string{&s.EtcdListen, &s.ConsulListen, &s.DNSListen} {
		*address = config.NormalizeAddress(*address, *address) // if this misreads the address, listening fails later
	}
	s.OtherListeners = []string{s.EtcdListen, s.ConsulListen} // DNS answers anybody, and serves no keys
	for _, a := range [][2]string{{"--etcd-listen", s.EtcdListen}, {"--consul-listen", s.ConsulListen},
		{"--dns-listen", s.DNSListen}} {
		if _, _, err := config.HostPort(a[0], a[1]); a[1] != "" && err != nil {
			return err
		}
	}
	if err := s.Catalog.check(); err != nil || s.EtcdAdvertise == "" {
		return err
	}
	u, err := url.Parse(s.EtcdAdvertise)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Port() == "" ||
		s.EtcdAdvertise != u.Scheme+"://"+u.Host || len(s.EtcdAdvertise) > maxURLBytes {
		return fmt.Errorf("--etcd-advertise: %q is not http://host:port or https://host:port of at most %d bytes",
			s.EtcdAdvertise, maxURLBytes)
	}
	_, port, err := config.HostPort("--etcd-advertise", u.Host)
	if err == nil && port == 0 {
		return fmt.Errorf("--etcd-advertise: %q has no port that others could use", u.Host)
	}
	return err
}

// checkFrontEndTLS refuses settings under which one port would expose the keys that another port protects.
func (s *Settings) checkFrontEndTLS() error {
	switch etcdTLS := s.EtcdTLS; {
	case s.TLS.NeedsCertificate() && s.DNSListen != "":
		return errors.New("--dns-listen: DNS tells anybody about services, and --tls-require certificates forbids " +
			"that; leave one of them out")
	case etcdTLS == tlsnet.Files{}:
		return nil
	case etcdTLS.Revoked != "" && etcdTLS.Authorities == "":
		return errors.New("--etcd-tls-crl needs --etcd-tls-ca, whose certificates it revokes")
	case etcdTLS.Certificate == "" || etcdTLS.Key == "":
		return errors.New("--etcd-tls-cert and --etcd-tls-key: set both, and --etcd-tls-ca only with them")
	case s.EtcdListen == "":
		return errors.New("--etcd-tls-cert needs --etcd-listen")
	case etcdTLS.Authorities != "" && !s.TLS.NeedsCertificate():
		return errors.New("--etcd-tls-ca: the other ports would give the keys to callers without a certificate; " +
			"start all nodes of all roles with TLS (paxosctl certs) and --tls-require certificates")
	case etcdTLS.Authorities == "" && s.TLS.NeedsCertificate():
		return errors.New("--tls-require certificates needs --etcd-tls-ca, to check the callers of the etcd port")
	}
	return s.EtcdTLS.Check(tlsnet.Owner{})
}

// EtcdURL returns the URL at which etcd's clients reach this node, given the address that it listens on.
func (s *Settings) EtcdURL(listening *net.TCPAddr) string {
	if s.EtcdAdvertise != "" {
		return s.EtcdAdvertise
	}
	host, _, _ := net.SplitHostPort(s.Advertise)
	if !listening.IP.IsUnspecified() {
		host = listening.IP.String()
	}
	u := url.URL{Scheme: "http", Host: net.JoinHostPort(host, strconv.Itoa(listening.Port))}
	if s.TLS.On() || s.EtcdTLS.Certificate != "" {
		u.Scheme = "https"
	}
	return u.String()
}
