// Package diagnose concludes from the health of all nodes whether a cluster can write and read, why not, and what would
// restore service. It does not find the nodes, and learns how they are run only from a Platform.
package diagnose
