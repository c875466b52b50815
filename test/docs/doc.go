// Package docs tests the documentation. Its links, and references to it, must have targets. The functions and tests
// that it names must exist, and its command lines must behave as described on a real cluster of ten processes.
//
// The package has only tests. expectations_test.go lists the expected results of the commands, and rewrites the
// commands so that they do not disturb a cluster on the usual ports.
package docs
