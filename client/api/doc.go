// Package api has the JSON and the headers of the REST API, which the nodes and the Go client share. Package client has
// the same types under the same names, and the calls that return them.
package api
