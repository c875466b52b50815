package storeconfig_test

import (
	"net"
	"strings"
	"testing"

	"paxos/paxos"
)

func TestWrongAddressesOfFrontEnds(t *testing.T) {
	const noURL = "is not http://host:port or https://host:port"
	for arg, want := range map[string]string{
		"--etcd-listen=2379":                  `--etcd-listen: "2379" is not host:port`,
		"--etcd-listen=http://127.0.0.1:2379": "--etcd-listen: \"http://127.0.0.1:2379\" is not host:port",
		"--etcd-listen=:65536":                `--etcd-listen: ":65536" has no port between 0 and 65535`,
		"--consul-listen=localhost":           `--consul-listen: "localhost" is not host:port`,
		"--consul-listen=127.0.0.256:8500":    `--consul-listen: "127.0.0.256" is not an IP address`,
		"--dns-listen=8600":                   `--dns-listen: "8600" is not host:port`,
		"--check-networks=10.0.0.1,10/8":      `--check-networks: "10/8" is not an IP address or a range`,
		"--catalog-user=dns:secret":           "a name has no colon",
		"--catalog-password-file=f":           "needs --catalog-user",
		"--etcd-advertise=etcd:2379":          noURL,
		"--etcd-advertise=unix://etcd:2379":   noURL,
		"--etcd-advertise=http://etcd":        noURL,
		"--etcd-advertise=http://:2379":       noURL,
		"--etcd-advertise=http://a:1/":        noURL,
		"--etcd-advertise=http://ann:pw@a:1":  noURL,
		"--etcd-advertise=http://a:0":         "--etcd-advertise: \"a:0\" has no port that others could use",
		"--etcd-advertise=http://a:65536":     "--etcd-advertise: \"a:65536\" has no port between",
		"--etcd-advertise=http://a,b:1":       `--etcd-advertise: "a,b" is neither an IP address nor a host name`,

		"--etcd-advertise=http://" + strings.Repeat("a.", 80) + "a:1": "at most 160 bytes",
	} {
		if _, err := parse(paxos.ClientRole, arg); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: want %q, got %v", arg, want, err)
		}
	}
}

func TestFrontEndsAreOptionalAndOnlyAtClientServices(t *testing.T) {
	if s := mustParse(t, paxos.ClientRole); s.EtcdListen+s.ConsulListen != "" {
		t.Errorf("by default: %q and %q", s.EtcdListen, s.ConsulListen)
	}
	t.Setenv("PAXOS_ETCD_LISTEN", ":2379")
	t.Setenv("PAXOS_CONSUL_LISTEN", "[::1]:8500")
	if s := mustParse(t, paxos.ClientRole, "--etcd-listen="); s.EtcdListen != "" || s.ConsulListen != "[::1]:8500" {
		t.Errorf("an empty flag and a variable: %q and %q", s.EtcdListen, s.ConsulListen)
	}
	if s := mustParse(t, paxos.ProposerRole); s.EtcdListen+s.ConsulListen != "" {
		t.Errorf("a proposer: %q and %q", s.EtcdListen, s.ConsulListen)
	}
	if _, err := parse(paxos.ProposerRole, "--etcd-listen=:2379"); err == nil {
		t.Error("a proposer accepted --etcd-listen")
	}
}

func TestEtcdURL(t *testing.T) {
	for _, x := range []struct {
		args, listening string
		tls             bool
		want            string
	}{
		{"--advertise=kv1:6000", "::", false, "http://kv1:2379"},
		{"--advertise=kv1:6000", "0.0.0.0", true, "https://kv1:2379"},
		{"--advertise=kv1:6000", "::1", false, "http://[::1]:2379"},
		{"--etcd-advertise=http://[::1]:80", "127.0.0.1", true, "http://[::1]:80"},
	} {
		s := mustParse(t, paxos.ClientRole, x.args)
		if x.tls {
			s.TLS.Certificate = "tls.crt"
		}
		if got := s.EtcdURL(&net.TCPAddr{IP: net.ParseIP(x.listening), Port: 2379}); got != x.want {
			t.Errorf("%+v: %s", x, got)
		}
	}
}

func TestWildcardAddressNeedsAdvertiseToJoinAnotherMachine(t *testing.T) {
	for line, refused := range map[string]bool{
		"--listen 0.0.0.0:3001 --join 10.0.0.2":                           true,
		"--listen [::]:3001 --join gossip:7946":                           true,
		"--listen 0.0.0.0:3001 --join 10.0.0.2 --advertise 10.0.0.1:3001": false,
		"--listen 0.0.0.0:3001 --join 127.0.0.1:14001":                    false,
	} {
		_, err := parse(paxos.ProposerRole, strings.Fields(line+" --id proposer1 --acceptors a1 --learners l1")...)
		if refused != (err != nil) || refused && !strings.Contains(err.Error(), "--advertise") {
			t.Errorf("%s: %v", line, err)
		}
	}
}
