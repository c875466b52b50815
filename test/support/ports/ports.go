// Package ports finds ports for the clusters that tests start, so that tests that run at the same time, and a cluster
// on the default ports, do not collide. It starts nothing: internal/cluster/local does.
package ports

import (
	"fmt"
	"math/rand/v2"
	"net"
	"testing"
	"time"
)

// An offset is added to all default ports of a cluster. The offsets span less than 1,000, so no two of them share a
// port: a role's ports begin 1,000 after those of the role before it. All ports stay below the range that the system
// uses for outgoing connections.
const (
	firstOffset = 7020
	offsetStep  = 20
	offsets     = 48
	// portsPerRole leaves the last two ports of a step to the front ends for etcd and Consul.
	portsPerRole = offsetStep - 2
)

// rolePorts are the ports of the first node of each role, and of its gossip, without an offset.
var rolePorts = []int{3001, 4001, 5001, 6001, 13001, 14001, 15001, 16001}

// Reserve returns a local.Options.PortOffset whose ports are free. No other call, in this process or another one,
// returns that offset until release is called or this process ends, so a node finds its ports free after a restart.
func Reserve() (offset int, release func() error, err error) {
	start := rand.IntN(offsets)
	for i := range offsets {
		offset := firstOffset + offsetStep*((start+i)%offsets)
		// The reservation is a UDP socket on a port that nodes use for TCP only.
		reservation, err := net.ListenPacket("udp", address(rolePorts[0]+offset))
		if err != nil {
			continue
		}
		if !inUse(offset) {
			return offset, reservation.Close, nil
		}
		_ = reservation.Close()
	}
	return 0, nil, fmt.Errorf("all %d port offsets from %d on are in use", offsets, firstOffset)
}

// offsetTimeout is how long Offset waits for another test to release an offset. With many cores, all may be in use.
const offsetTimeout = 5 * time.Minute

// Offset reserves an offset until the test ends. Call it before registering the cleanup that stops the cluster.
func Offset(t testing.TB) int {
	t.Helper()
	for retry, deadline := time.Tick(time.Second), time.Now().Add(offsetTimeout); ; <-retry {
		offset, release, err := Reserve()
		if err == nil {
			t.Cleanup(func() { _ = release() })
			return offset
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

// inUse reports whether a process listens on a port of the offset. It connects rather than listens: a child that a
// parallel test is starting would inherit the listener, and hold the port until it has called exec.
func inUse(offset int) bool {
	for _, first := range rolePorts {
		for i := range portsPerRole {
			if conn, err := net.DialTimeout("tcp", address(first+offset+i), time.Second); err == nil {
				_ = conn.Close()
				return true
			}
		}
	}
	return false
}

func address(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
