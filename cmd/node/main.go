// Command node combines the programs proposer, acceptor, learner and client in one executable. The name under which it
// is run, or its first argument, selects the role. The container image has one copy under all four names; see --help of
// each.
package main

import "paxos/internal/service"

func main() { service.MainByName() }
