// Package rest adds the store's REST API and its web page to the routes that every node has (package routes). routes.go
// lists them by role.
//
// The handlers are in its packages: writes at a client service, reads at a learner and at a client service, and relay
// for the few reads that only a learner can answer. They parse requests with storeio, and work through internal/store.
package rest
