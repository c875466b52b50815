// Package rest adds the store's REST API and its web page to the routes that every node has (package routes). routes.go
// lists them by role.
//
// The handlers only parse requests and format answers; internal/store checks and executes them. A storeWriter has the
// writes of a client service, and a stateReader the reads of a learner. A keyReader reads keys by queries, and so
// serves at both. A relay passes the other reads of a client service on to a learner.
package rest
