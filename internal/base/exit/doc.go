// Package exit defines the exit codes of paxosctl, and errors that carry a code and a hint. It prints nothing.
package exit
