// Package serve has what every request to a node needs, whatever its protocol and whatever the state machine: access
// to the loop within a time limit, limits on what enters the log, and errors that say what is certain.
//
// It knows neither HTTP nor keys. Packages routes, store and replica build on it.
package serve
