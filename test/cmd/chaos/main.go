//go:build linux

// Command chaos injects faults into a cluster of real processes, and checks that it stays correct; see -h.
package main

import (
	"os"

	"paxos/test/chaos"
)

func main() { os.Exit(chaos.Main(os.Args[1:], os.Stdout, os.Stderr)) }
