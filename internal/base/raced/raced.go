// Package raced tells tests whether the race detector is enabled. The detector costs memory and time, which a test's
// limits must allow for.
package raced
