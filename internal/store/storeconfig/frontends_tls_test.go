package storeconfig

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"paxos/internal/security/certs"
	"paxos/paxos"
	"paxos/test/support/authority"
	"paxos/test/support/testutil"
)

func TestEtcdTLSCARequiresCertificatesAtEveryPort(t *testing.T) {
	a, etcdAuthority, dir, etcdDir := authority.New(t), authority.New(t), t.TempDir(), t.TempDir()
	a.Write(t, dir, a.Node(t, certs.Node{Role: paxos.ClientRole, ID: "client1"}))
	etcdAuthority.Write(t, etcdDir, etcdAuthority.User(t, "etcd"))
	node, strict := authority.Flags(dir), []string{"--tls-require=certificates"}
	etcdFlags := []string{"--etcd-listen=127.0.0.1:2379", "--etcd-tls-cert", filepath.Join(etcdDir, "cert.pem"),
		"--etcd-tls-key", filepath.Join(etcdDir, "key.pem")}
	ca := []string{"--etcd-tls-ca", filepath.Join(etcdDir, "ca.pem")}
	for _, c := range []struct {
		args []string
		want string
	}{
		{etcdFlags, ""},
		{slices.Concat(etcdFlags, ca, node, strict), ""},
		{slices.Concat(etcdFlags, ca), "the other ports would give the keys"},
		{slices.Concat(etcdFlags, ca, node), "the other ports would give the keys"},
		{slices.Concat(etcdFlags, node, strict), "needs --etcd-tls-ca"},
		{slices.Concat(node, strict, []string{"--dns-listen=127.0.0.1:8600"}), "DNS tells anybody"},
		{slices.Concat(ca, node, strict), "set both"},
		{slices.Concat(etcdFlags, []string{"--etcd-tls-crl", ca[1]}), "--etcd-tls-crl needs --etcd-tls-ca"},
		{slices.Concat(etcdFlags, ca, node, strict, []string{"--etcd-tls-crl", ca[1]}), "is not a revocation list"},
		{etcdFlags[1:], "needs --etcd-listen"},
		{slices.Concat(etcdFlags, []string{"--etcd-tls-key", filepath.Join(dir, "key.pem")}), "--etcd-tls-key: "},
	} {
		set := pflag.NewFlagSet("", pflag.ContinueOnError)
		s := Flags(set, paxos.ClientRole)
		testutil.Must(t, set.Parse(append(c.args, "--id=client1")))
		if err := s.Check(); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: want %q, got %v", c.args, c.want, err)
		}
	}
}
