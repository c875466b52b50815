// Package release tests compatibility with earlier releases. Programs that were written for the last release compile
// and work unchanged, its nodes work beside today's, and the data of every release can be opened. "Today" means the
// code in the working tree.
//
// Only the last release is built. Older ones are present as the data that they stored, in testdata. The package also
// provides the last release's files and programs to test/chaos and test/e2e.
package release
