// Package rest adds the store's REST API and its web page to the routes that every node has (package routes). routes.go
// lists them by role.
//
// Its packages, each above the next: writes (a client service's side), relay (its reads, passed on) and reads (a
// learner's side), streams, storeio (parameters in, answers out). Their work for users is done in internal/store.
// internal/http/http1 answers the most frequent requests before gin sees them.
package rest
