// Package httpio reads the parameters and bodies of requests to gin, and writes answers and problems. It has no
// endpoint, and does not know the store: package storeio adds that.
package httpio
