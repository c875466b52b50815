// Package local runs a whole cluster on this host: one process per node or machine, with its ports on 127.0.0.1 and
// its files in one directory. It starts, stops, kills, pauses and cuts off the processes, initialises a cluster whose
// disks are all empty, and waits until the cluster serves requests.
//
// It knows nothing of Paxos beyond ids, roles and the nodes' addresses. The processes run internal/service, callers
// send values with package client, and paxosctl's commands for a local cluster are in internal/ctl.
//
// A cluster's directory holds
//
//	data/ID      an acceptor's journal, or a learner's snapshots
//	log/ID.log   a node's standard error, appended over all its starts
//	certs/       certificates of the nodes and of an operator, and gossip.keys, if the nodes use TLS
//	run/ID.pid   the process that runs the node, and when it started
//	run/program  the command line that starts a node, so that a node can start another
//	run/faults   the active faults, and when each ends
//	bin/         the program that the processes run
//	local.json   the ports and numbers of nodes, for the next command
//	addresses    for scripts, a line NAME=HOST:PORT for each node; with TLS NAME=https://HOST:PORT
//	LOCK         held while processes are being started
package local
