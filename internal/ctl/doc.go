// Package ctl is the root of paxosctl: it builds the tree of commands, runs a command line and returns the exit code.
// It implements no command itself. Each group of commands is a package below this one, and package cli has what they
// share.
package ctl
