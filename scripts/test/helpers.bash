# shellcheck shell=bash
# What the tests share. TEST_ENDPOINTS names the cluster, and the default is the one of this machine. Tests that need
# nodes are skipped when none answers. Those tests also need paxosctl in the PATH.

bats_require_minimum_version 1.5.0
SCRIPTS=$(cd -- "$BATS_TEST_DIRNAME/.." && pwd)
CLIENT=$SCRIPTS/paxos-client.sh
MONITOR=$SCRIPTS/monitor.sh
export LC_ALL=C
export SCRIPTS CLIENT MONITOR

# paxosctl's variables are other people's, unless a test sets them.
unset PAXOS_ENDPOINTS PAXOS_PROPOSER_ENDPOINTS PAXOS_ACCEPTOR_ENDPOINTS PAXOS_DATA PAXOS_CONTEXT
[[ -z ${TEST_ENDPOINTS-} ]] || export PAXOS_ENDPOINTS=$TEST_ENDPOINTS

# No test reaches a cluster on Kubernetes that happens to be there.
export KUBECONFIG=/nonexistent PATH=$SCRIPTS/test/absent:$PATH

need_nodes() {
  "$CLIENT" leader >/dev/null 2>&1 || skip 'no cluster answers'
}
