package etcd

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"paxos/internal/security/certs"
	"paxos/test/bench/peers/members"
)

// Secure is the suffix of a system's name if all its connections use TLS, and its callers log in as a user.
const Secure = "-secure"

// credentials are the certificates of a secure cluster: an authority, and one for each machine and for an operator.
type credentials struct {
	certs.Directory
	operator *tls.Config
}

func newCredentials(dir string, network *members.Network) (*credentials, error) {
	const valid = 24 * time.Hour
	c := &credentials{Directory: certs.Directory(filepath.Join(dir, "certs"))}
	if _, err := c.Init(certs.DefaultCluster, valid); err != nil {
		return nil, err
	}
	for i, name := range members.Machines {
		template, err := certs.ForNodes(certs.DefaultCluster, certs.OfMachine(name), []string{network.Host(i)})
		if err == nil {
			_, err = c.Issue(name, template, valid)
		}
		if err != nil {
			return nil, err
		}
	}
	template, err := certs.ForOperator(certs.DefaultCluster, "operator")
	if err == nil {
		_, err = c.Issue("operator", template, valid)
	}
	pair, pairErr := tls.LoadX509KeyPair(c.Certificate("operator"), c.Key("operator"))
	pool, poolErr := certs.Pool(c.AuthorityFile())
	c.operator = &tls.Config{RootCAs: pool, Certificates: []tls.Certificate{pair}}
	gossipKey := base64.StdEncoding.AppendEncode(nil, []byte(rand.Text()[:16]))
	return c, errors.Join(err, pairErr, poolErr, os.WriteFile(c.Key("gossip"), gossipKey, 0o600))
}

// ourFlags returns the flags of one of our machines.
func (c *credentials) ourFlags(name string) []string {
	return []string{"--tls-ca", c.AuthorityFile(), "--tls-cert", c.Certificate(name), "--tls-key", c.Key(name),
		"--gossip-key-file", c.Key("gossip")}
}

// etcdFlags returns the flags of a member of etcd.
func (c *credentials) etcdFlags(name string) []string {
	return []string{"--cert-file", c.Certificate(name), "--key-file", c.Key(name),
		"--peer-cert-file", c.Certificate(name), "--peer-key-file", c.Key(name),
		"--peer-trusted-ca-file", c.AuthorityFile(), "--peer-client-cert-auth"}
}

// logIn adds a user who may read and write all keys, enables users unless they are, and makes the network's callers log
// in as that user. Both systems take these calls through etcd's API.
func (c *credentials) logIn(ctx context.Context, network *members.Network) error {
	client, err := Dial(network, network.Addresses(GRPCPort)...)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	login := members.Login{TLS: &tls.Config{RootCAs: c.operator.RootCAs}, User: "bench", Password: rand.Text()}
	status, err := client.AuthStatus(ctx)
	if err != nil {
		return err
	}
	err = errors.Join(
		errorOf(client.RoleAdd(ctx, login.User)),
		errorOf(client.RoleGrantPermission(ctx, login.User, "\x00", "\x00",
			clientv3.PermissionType(clientv3.PermReadWrite))),
		errorOf(client.UserAdd(ctx, login.User, login.Password)),
		errorOf(client.UserGrantRole(ctx, login.User, login.User)))
	if err == nil && !status.Enabled {
		err = errors.Join(
			errorOf(client.UserAdd(ctx, "root", rand.Text())),
			errorOf(client.UserGrantRole(ctx, "root", "root")),
			errorOf(client.AuthEnable(ctx)))
	}
	network.Login = login
	return err
}

func errorOf[T any](_ T, err error) error { return err }
