// Package logins stands between front ends and a store.Authority. It remembers who callers are, so that a password is
// hashed once and not for each request, and it limits how many wrong passwords are hashed.
//
// It grants nothing: the state machine checks the user of each command and read, so a login that is remembered too
// long is refused there.
package logins
