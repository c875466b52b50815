// Command paxosctl runs a local cluster, and uses or administers any cluster; see --help. If it is installed as
// kubectl-paxos, it works as a kubectl plugin.
package main

import (
	"os"

	"paxos/internal/ctl"
	_ "paxos/internal/ctl/minheap" // delays the first garbage collection
)

func main() {
	os.Exit(ctl.Main(os.Args, ctl.Streams{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
}
