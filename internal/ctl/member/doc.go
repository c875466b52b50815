// Package member has the commands that create a cluster or change its members: init, member and recover. Package plans
// chooses their steps.
package member
