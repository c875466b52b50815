package storeconfig_test

import (
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/security/certs"
	"paxos/paxos"
	"paxos/test/support/authority"
)

func TestTLSNeedsFilesThatCanBeUsed(t *testing.T) {
	a, dir := authority.New(t), t.TempDir()
	a.Write(t, dir, a.Node(t, certs.Node{Role: paxos.ClientRole, ID: "client1"}))
	flags := authority.Flags(dir)
	// Each key is the expected --tls-require level ("" for the default, all), or a part of the expected error.
	for want, more := range map[string][]string{
		"":      {},
		"all":   {"--tls-require=all"},
		"nodes": {"--tls-require=nodes"},
		"none":  {"--tls-require=none"},
		`"some" is not one of certificates, all, nodes, none`: {"--tls-require=some"},
		"--tls-cert: open":                         {"--tls-cert=missing"},
		"--tls-key: open":                          {"--tls-key=missing"},
		"--tls-ca: open":                           {"--tls-ca=missing"},
		"cannot be read as a key":                  {"--tls-key=" + filepath.Join(dir, "ca.pem")},
		"needs the URI paxos:paxos/client/client2": {"--id=client2"},
		"needs the URI paxos:other/client/client1": {"--cluster-name=other"},
	} {
		s, err := parse(paxos.ClientRole, append(flags, more...)...)
		switch {
		case err != nil:
			if !strings.Contains(err.Error(), want) || want == "" || strings.Contains(err.Error(), "\n") {
				t.Errorf("%v: %v", more, err)
			}
		case !s.TLS.On() || want != string(s.TLS.Require) && want+"all" != string(s.TLS.Require):
			t.Errorf("%v: %+v", more, s.TLS)
		case s.TLS.ForAll() != (want == "" || want == "all") || s.TLS.ForNodes() != (want != "none"):
			t.Errorf("%v: for all %t, for nodes %t", more, s.TLS.ForAll(), s.TLS.ForNodes())
		}
	}
}
