// Package cli has what the commands of paxosctl share: printing (Printer), the local cluster's directory (LocalDir),
// and finding a cluster with its TLS and passwords (Env). A command takes the smallest of the three that it needs. The
// package defines no command.
package cli
