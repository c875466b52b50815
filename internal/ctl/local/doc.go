// Package local has the commands of paxosctl local. Package internal/local runs the processes.
package local
