package local

import (
	"crypto/x509"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"time"

	"paxos/client"
	"paxos/gossip"
	"paxos/internal/security/certs"
	"paxos/internal/security/tlsnet"
	"paxos/internal/wire/nodeclient"
	"paxos/paxos"
)

// operator is the operator's name in the certificate that paxosctl uses for a local cluster.
const operator = "local"

// The lifetimes of a local cluster's certificates, and of their authority.
const (
	certsValid     = 10 * 365 * 24 * time.Hour
	authorityValid = 2 * certsValid
)

// Secrets is the directory with a local cluster's keys: the certificate authority, the certificates of the nodes and of
// an operator, and the gossip key.
type Secrets struct{ certs.Directory }

// SecretsIn returns the secrets of the cluster in dir.
func SecretsIn(dir string) Secrets { return Secrets{certs.Directory(filepath.Join(dir, "certs"))} }

// Secrets returns this cluster's secrets. Its first start with TLS creates them.
func (c *Cluster) Secrets() Secrets { return SecretsIn(c.opts.Dir) }

// GossipKeyFile returns the path of the gossip keys.
func (d Secrets) GossipKeyFile() string { return filepath.Join(string(d.Directory), "gossip.keys") }

// Arguments returns the flags with which a node uses the secrets.
func (d Secrets) Arguments(id paxos.NodeID) []string {
	name := string(ProcessOf(id))
	return []string{"--tls-ca", d.AuthorityFile(), "--tls-cert", d.Certificate(name),
		"--tls-key", d.Key(name), "--gossip-key-file", d.GossipKeyFile()}
}

// Operator returns the operator's TLS files.
func (d Secrets) Operator() client.TLSFiles {
	name := operatorFile()
	return client.TLSFiles{Authorities: d.AuthorityFile(), Certificate: d.Certificate(name), Key: d.Key(name)}
}

func operatorFile() string { return "operator." + operator }

// TLS returns the operator's TLS files, and reports whether the nodes use TLS.
func (c *Cluster) TLS() (client.TLSFiles, bool) {
	if !c.opts.TLS {
		return client.TLSFiles{}, false
	}
	return c.Secrets().Operator(), true
}

// NodeClient returns a client that calls nodes as the operator, and keeps no connection open. With TLS, it loads the
// operator's current certificate. After connect, it returns the client that holds the open connections instead.
func (c *Cluster) NodeClient() (_ *nodeclient.Client, err error) {
	if c.keepAlive != nil {
		return c.keepAlive, nil
	}
	transport := &http.Transport{DisableKeepAlives: true, DialContext: c.Dial}
	files, secure := c.TLS()
	if secure {
		if transport.TLSClientConfig, err = files.Config(); err != nil {
			return nil, err
		}
	}
	return &nodeclient.Client{HTTP: &http.Client{Timeout: 3 * time.Second, Transport: transport}, IsSecure: secure}, nil
}

// URL returns a node's address: https://host:port with TLS, and otherwise host:port.
func (c *Cluster) URL(n Node) string {
	if c.opts.TLS {
		return "https://" + n.Address
	}
	return n.Address
}

// Make creates whichever of these are missing: the authority, the gossip key, and the certificates of the nodes and of
// the operator.
func (d Secrets) Make(nodes []Node) error {
	if d.CheckMissing("ca") == nil {
		if _, err := d.Init(certs.DefaultCluster, authorityValid); err != nil {
			return err
		}
	}
	if _, err := os.Lstat(d.GossipKeyFile()); errors.Is(err, fs.ErrNotExist) {
		if err := replaceFile(d.GossipKeyFile(), []byte(gossip.NewKey()), 0o600); err != nil {
			return err
		}
	}
	issueIfMissing := func(name string, template *x509.Certificate, err error) error {
		if err == nil && d.CheckMissing(name) == nil {
			_, err = d.Issue(name, template, certsValid)
		}
		return err
	}
	for _, n := range nodes {
		node := []certs.Node{{Role: n.Role, ID: n.ID}}
		if machine := n.ID.Machine(); machine != "" {
			node = certs.OfMachine(machine)
		}
		template, err := certs.ForNodes(certs.DefaultCluster, node, certs.LocalHosts)
		if err := issueIfMissing(string(ProcessOf(n.ID)), template, err); err != nil {
			return err
		}
	}
	template, err := certs.ForOperator(certs.DefaultCluster, operator)
	return issueIfMissing(operatorFile(), template, err)
}

// removeTLSRequirement removes the files that make the nodes require TLS, if the cluster is started with --tls=false.
// That flag shows the user's intent as clearly as paxosctl lower-tls. No node may be running.
func (c *Cluster) removeTLSRequirement() error {
	if c.opts.TLS {
		return nil
	}
	for _, n := range c.nodes {
		path := filepath.Join(c.DataDir(n.ID), tlsnet.RuleFile)
		if _, err := os.Stat(path); err != nil {
			continue // the node reports a directory that it cannot read
		}
		if err := os.Remove(path); err != nil {
			return err
		}
	}
	return nil
}
