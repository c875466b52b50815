//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"paxos/client"
	"paxos/internal/cluster/local"
	"paxos/paxos"
	"paxos/test/support/users"
)

// secure creates certificates and a gossip key. From then on the run uses TLS: with the operator's certificate to
// initialise the cluster, and otherwise without one.
func (c *cluster) secure(transport *http.Transport) error {
	secrets := local.SecretsIn(c.dir)
	nodes := slices.Clone(c.seeds)
	for _, role := range []paxos.RoleName{paxos.AcceptorRole, paxos.LearnerRole} {
		for i := range idsPerRole {
			nodes = append(nodes, local.Node{ID: nodeID(role, i+1), Role: role})
		}
	}
	if err := secrets.Make(nodes); err != nil {
		return err
	}
	config, err := secrets.Operator().Config()
	if err != nil {
		return err
	}
	config.ServerName = "localhost" // every certificate names localhost, but no namespace's address
	transport.TLSClientConfig = config
	c.operator = &http.Client{Timeout: c.http.Timeout, Transport: transport.Clone()}
	config.Certificates = nil
	c.authorization = client.Basic(users.Name, users.Password)
	return nil
}

// enableUsers makes the store require a login. The workloads' user may access only the workloads' keys.
func (c *cluster) enableUsers(ctx context.Context) error {
	address := []string{c.nodesOf(paxos.ClientRole)[0].url("")}
	root, err := client.New(address, client.WithHTTPClient(c.operator))
	if err != nil {
		return err
	}
	defer root.Close()
	if err := users.Enable(ctx, root, "registers", "lists", "counters", "locks/", recordPrefix); err != nil {
		return err
	}
	user, err := client.New(address, client.WithHTTPClient(c.http), client.WithAuthorization(c.authorization))
	if err != nil {
		return err
	}
	if _, err := user.Put(ctx, "elsewhere", ""); !errors.Is(err, client.ErrDenied) {
		return fmt.Errorf("a write without the right to it is not denied: %v", err)
	}
	return nil
}
