// Package style tests the rules for code that CONTRIBUTING.md lists: which package
// may import which, what the packages of the protocol may use, how long a function
// or a file may be, and which libraries and folders must stay.
//
// It has no code of its own and is imported by nobody.
package style
