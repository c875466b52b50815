// Package replicatest tests programs that use package replica. [NewCluster] runs real replicas inside a test, and
// [Simulate] runs a state machine under the simulator of this project, to find the faults that break replication.
// [NewDiskCluster] and [SimulateDisk] are for a machine that keeps its own disk.
package replicatest

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"testing"
	"time"

	"paxos/replica"
)

// Cluster is a set of replicas on loopback, with their data in temporary directories. Only the test's own goroutine may
// call its methods.
type Cluster[M any] struct {
	// Replicas, Machines and Configs have one element for each replica. Start replaces the first two.
	Replicas []*replica.Replica
	Machines []M
	Configs  []replica.Config

	t     testing.TB
	open  func(i int) (*replica.Replica, error) // also sets Machines[i]
	disks []machineDisk
}

// machineDisk holds a DiskMachine and the directory of its files.
type machineDisk struct {
	dir     string
	machine replica.DiskMachine // nil unless the machine is open
}

// NewCluster starts and initialises n replicas, and closes them when the test ends. flags are replica.Config.Flags.
func NewCluster[M replica.StateMachine](t testing.TB, n int, newMachine func() M, flags ...string) *Cluster[M] {
	t.Helper()
	c := &Cluster[M]{t: t}
	c.open = func(i int) (*replica.Replica, error) {
		c.Machines[i] = newMachine()
		return replica.Open(c.Configs[i], c.Machines[i])
	}
	c.init(n, flags)
	return c
}

// NewDiskCluster is NewCluster for machines that keep their own disk. open returns the machine whose files are in dir,
// which is empty at first. A machine that is an [io.Closer] is closed after its replica.
func NewDiskCluster[M replica.DiskMachine](t testing.TB, n int, open func(dir string) (M, error),
	flags ...string) *Cluster[M] {
	t.Helper()
	c := &Cluster[M]{t: t}
	c.open = func(i int) (*replica.Replica, error) {
		disk := &c.disks[i]
		if disk.dir == "" {
			disk.dir = t.TempDir()
		}
		machine, err := open(disk.dir)
		if err != nil {
			return nil, err
		}
		c.Machines[i], disk.machine = machine, machine
		return replica.OpenDisk(c.Configs[i], machine)
	}
	c.init(n, flags)
	return c
}

func (c *Cluster[M]) init(n int, flags []string) {
	t := c.t
	t.Helper()
	c.Replicas, c.Machines, c.disks = make([]*replica.Replica, n), make([]M, n), make([]machineDisk, n)
	host, port := loopbackHost(), 13000+rand.IntN(900) // gossip stays below the ephemeral ports
	var members []string
	for i := range n {
		members = append(members, fmt.Sprintf("m%d=%s:%d", i+1, host, port+i))
	}
	flags = append([]string{"--local", "--allow-unsafe-filesystem", "--segment-bytes=1048576"}, flags...)
	for i := range n {
		c.Configs = append(c.Configs, replica.Config{Name: fmt.Sprint("m", i+1), Members: strings.Join(members, ","),
			Dir: t.TempDir(), Log: t.Output(), Flags: flags})
		c.Start(i)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, r := range c.Replicas { // the first Init creates the cluster; later calls wait for their replicas
		if err := r.Init(ctx); err != nil {
			t.Fatal(err)
		}
	}
}

// loopbackHost returns a random loopback address, so that clusters do not compete for ports. It falls back to
// 127.0.0.1, because only Linux serves all of 127.0.0.0/8.
func loopbackHost() string {
	host := fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(256), 1+rand.IntN(254))
	l, err := net.Listen("tcp", host+":0")
	if err != nil || l.Close() != nil {
		return "127.0.0.1"
	}
	return host
}

// Start opens replica i, which must be stopped, with a new machine. A DiskMachine finds its files again.
func (c *Cluster[M]) Start(i int) {
	c.t.Helper()
	r, err := c.open(i)
	c.t.Cleanup(func() { c.closeMachine(i) })
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = r.Close() }) // a test that needs the error calls Replica.Err
	c.Replicas[i] = r
}

// Stop closes replica i, and then its DiskMachine.
func (c *Cluster[M]) Stop(i int) {
	_ = c.Replicas[i].Close()
	c.closeMachine(i)
}

func (c *Cluster[M]) closeMachine(i int) {
	if closer, ok := c.disks[i].machine.(io.Closer); ok {
		if err := closer.Close(); err != nil {
			c.t.Errorf("close the machine of %s: %v", c.Configs[i].Name, err)
		}
	}
	c.disks[i].machine = nil
}

// LoseDisk stops replica i, and gives it and its DiskMachine new directories for its next start.
func (c *Cluster[M]) LoseDisk(i int) {
	c.Stop(i)
	c.Configs[i].Dir, c.disks[i].dir = c.t.TempDir(), ""
}
