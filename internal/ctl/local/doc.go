// Package local has the commands of paxosctl local. Package internal/cluster/local runs the processes.
package local
