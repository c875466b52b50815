package etcd

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"

	"paxos/test/bench/peers/members"
	"paxos/test/bench/system"
)

// consulMachines is three servers of Consul on a members.Network. Only the sweep uses them.
type consulMachines struct{ members.Cluster }

// ConsulMachines returns three servers of the program consul on the PATH.
func ConsulMachines() (system.System, error) {
	program, err := exec.LookPath("consul")
	c := &consulMachines{}
	c.System, c.Program = "consul", program
	return c, err
}

// Start implements system.System.
func (c *consulMachines) Start(ctx context.Context, dir string) (err error) {
	if c.Network, err = members.NewNetwork(ctx, 0); err != nil {
		return err
	}
	var args [members.Size][]string
	for i, name := range members.Machines {
		args[i] = []string{"agent", "-server", "-bootstrap-expect", "3", "-node", name, "-log-level", "err",
			"-data-dir", filepath.Join(dir, name), "-bind", c.Network.Host(i), "-client", c.Network.Host(i),
			"-retry-join", c.Network.Host(0), "-retry-interval", "200ms",
			"-hcl", "disable_update_check = true\nperformance { raft_multiplier = 1 }"}
	}
	return c.Run(ctx, dir, args, func(ctx context.Context) error {
		for _, address := range c.Network.Addresses(ConsulPort) {
			var nodes []any
			body, err := request(ctx, c.Network, nil, http.MethodGet, address+"/v1/health/state/passing")
			if err != nil {
				return err
			}
			if err := json.Unmarshal(body, &nodes); err != nil || len(nodes) < members.Size {
				return fmt.Errorf("not all servers have joined: %s", body)
			}
		}
		return nil
	})
}

// Connect implements system.System.
func (c *consulMachines) Connect(string) (system.Connector, error) { return nil, system.ErrUnsupported }
