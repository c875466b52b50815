// Package api has the JSON of the routes that every node has, whatever it replicates: health, leadership, members and
// events. Package client has the same types under the same names, and the calls that return them.
package api
