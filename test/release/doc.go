// Package release tests the promises to users of earlier releases: their programs compile and work unchanged, their
// nodes work beside today's, and their data opens. It also provides the releases' files and programs to test/chaos and
// test/e2e.
package release
