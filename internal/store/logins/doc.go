// Package logins sits between front ends and a store.Authority. It caches logins, so that a password is hashed once and
// not for each request, and it limits how many wrong passwords are hashed.
//
// It grants nothing: the state machine checks the user of each command and read, and refuses a login that was cached
// for too long.
package logins
