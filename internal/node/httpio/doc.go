// Package httpio has what all HTTP ports of a node share: listeners and their limits, the guard against other sites'
// pages, the statuses of errors, and the log of faults. For gin's routes it also reads parameters and bodies, and
// writes answers and problems, which are the error responses of RFC 9457.
//
// It has no endpoint, and does not know the store: package storeio adds that.
package httpio
