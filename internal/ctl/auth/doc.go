// Package auth has the commands for users, roles, logins and certificates. It checks no rights: the store does.
package auth
