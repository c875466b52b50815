// Command model visits every state of a small cluster of the real state machines; see -h.
package main

import (
	"os"

	"paxos/test/model"
)

func main() { os.Exit(model.Main(os.Args[1:], os.Stdout, os.Stderr)) }
