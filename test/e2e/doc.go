// Package e2e deploys Paxos to a real Kubernetes cluster with the users' scripts, injects faults with kubectl as a user
// would, and checks that no acknowledged write is lost. Each scenario is called a drill. Every drill prints its times
// beside their bounds, and fails only at five times a bound, so that a slow host passes and a hang does not.
//
//	.ci/run release kind
//
// runs TestReadmeOnKind, which the gate includes: the README's commands in a
// clone of the last commit, and the upgrades of an open and a closed chart from the last release.
//
//	.ci/run release drills installs first-hour
//
// runs all other drills in their order, on a kind cluster of their own,
// paxos-e2e, with a kubeconfig of their own. It takes one to two hours on two
// cores. The tests have the build tag e2e. One drill makes the cluster, and
// deploys if it finds none:
//
//	go test -tags e2e -v -timeout 100m -run TestOnKubernetes/leader ./test/e2e
//
// TestFirstHourOnKind and TestFirstHourOnMinikube run the scripts without flags, in a clone of the last commit with
// core.autocrlf=true. The second uses a stand-in for minikube, over a kind cluster whose volumes behave as minikube's.
//
// A drill that no longer fits into the timeout is skipped, and says so.
//
//	KIND_NODE_IMAGE=…  the node image, instead of kind's default
//	PAXOS_E2E_DEBIAN=… an image of Debian with systemd-sysv and curl, instead of debian:bookworm-local
//	PAXOS_E2E_KEEP=1   leaves the cluster there at the end
//	PAXOS_E2E_LOGS=…   where logs are collected after a failure; else in the temporary directory
//
// The package has only tests. Tests that need no cluster are elsewhere: the manifests in test/manifests, the protocol's
// rules in test/transcripts, and ten processes without Kubernetes in test/integration.
package e2e
