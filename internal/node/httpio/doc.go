// Package httpio reads the parameters and bodies of requests to gin, and writes answers and problems, which are the
// error responses of RFC 9457. It has no endpoint, and does not know the store: package storeio adds that.
package httpio
