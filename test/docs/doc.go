// Package docs tests the documentation. Links in it and references to it must
// lead somewhere, the functions and tests that it names must exist, and its
// command lines must do what it says on a real cluster of ten processes.
//
// It has no code of its own and is imported by nobody. What the commands are
// expected to do is in plan_test.go, next to how they are changed so that they
// disturb no cluster that runs on the usual ports.
package docs
