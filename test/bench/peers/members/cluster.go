package members

import (
	"context"
	"errors"
	"strconv"
	"time"
)

// Size is the number of members (server processes) in a cluster.
const Size = 3

// Cluster is the part of a system.System that all peers share. A peer is a system that the benchmark compares ours
// with, such as etcd. Each peer adds how its members start and how users connect.
type Cluster struct {
	Group
	System  string // its name
	Program string // the path of the server
	// FindLeader asks the members which of them is the leader.
	FindLeader func(context.Context) (int, error)
	Leader     int      // the number of the member that led when Start returned
	Env        []string // the members' environment; nil inherits this process's
	// Network has a simulated machine for each member, or is nil on loopback. Stop closes it.
	Network *Network
}

// Name implements system.System.
func (c *Cluster) Name() string { return c.System }

// Member returns the name of the member with this number.
func (c *Cluster) Member(number int) string { return c.System + strconv.Itoa(number+1) }

// LoseLeader implements system.System.
func (c *Cluster) LoseLeader(ctx context.Context, silently bool) (int, error) {
	leader, err := c.FindLeader(ctx)
	if err != nil {
		return 0, err
	}
	return c.KillOrPause(c.Member(leader), silently)
}

// Machines returns the network of the members, or nil on loopback.
func (c *Cluster) Machines() *Network { return c.Network }

// LeaderMachine implements system.Networked.
func (c *Cluster) LeaderMachine(ctx context.Context) (int, error) { return c.FindLeader(ctx) }

// Delay implements system.Networked. It returns the quantile q of the time that packets between machines have taken.
// The cluster must have a Network.
func (c *Cluster) Delay(q float64) time.Duration { return c.Network.Delay(q) }

// LimitSending implements system.Networked.
func (c *Cluster) LimitSending(bits int) error { return c.Network.world.LimitSending(bits) }

// LimitReceiving implements system.Networked.
func (c *Cluster) LimitReceiving(machine, bits int) error {
	return c.Network.world.LimitReceiving(Machines[machine], bits)
}

// KillMachine implements system.Networked.
func (c *Cluster) KillMachine(machine int) error {
	_, err := c.KillOrPause(c.Member(machine), false)
	return err
}

// Stop implements system.System. Members on machines are killed, which spares the wait for a new leader.
func (c *Cluster) Stop() (err error) {
	if c.Network != nil {
		err, c.Network = c.Network.Close(), nil
	}
	return errors.Join(err, c.Group.Stop())
}

// Run starts one member for each list of arguments, and retries firstWrite until it succeeds.
func (c *Cluster) Run(ctx context.Context, dir string, args [Size][]string,
	firstWrite func(context.Context) error) error {
	var programs []Program
	for i := range args {
		p := Program{Name: c.Member(i), Path: c.Program, Args: args[i], Env: c.Env}
		if c.Network != nil {
			p = c.Network.onMachine(i, p)
		}
		programs = append(programs, p)
	}
	err := c.Start(dir, programs...)
	if err == nil {
		err = c.WaitFor(ctx, "a write to "+c.System, firstWrite)
	}
	if err != nil {
		return errors.Join(err, c.Stop())
	}
	return nil
}
