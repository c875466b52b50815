// Package openapi generates a Go client from the OpenAPI file that a node serves, and uses it on a local cluster.
//
// It is not a client for programs: they use package client. It is a module of its own, so that the product does not
// depend on the generator, and has only tests. internal/frontend/rest compares the file with the routes.
// Run the test with -count=1: Go's cache of results does not see changes outside this module.
package openapi
