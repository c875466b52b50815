// Package replica tests examples/counter and examples/jobs as their users run them: built in a module outside the
// checkout, as processes in network namespaces. The counter is operated with paxosctl. The job queue is tested under
// faults, and with a state larger than its memory. The tests run in the release gate, and need root, FUSE and cgroups.
package replica
