// Package scripts tests the shell scripts in the folder scripts, against a real cluster of processes and against fake
// servers that answer as no node would. If bats is installed, it also runs the scripts' own tests (scripts/test), with
// the same cluster if they need nodes. Likewise it runs shellcheck.
//
// The test binary itself acts as the nodes and as paxosctl, so that nothing has to be built. The nodes' behaviour is
// tested in test/integration, not here.
package scripts
