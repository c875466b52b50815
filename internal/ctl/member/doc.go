// Package member has the commands that create a cluster or change its members: init and member. Package membership
// chooses the steps of a change.
package member
