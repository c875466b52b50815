// Package diagnose uses the health reports of all nodes to decide whether a cluster can write and read, why not, and
// what would restore service. It does not find the nodes. A Platform tells it how they are run.
package diagnose
