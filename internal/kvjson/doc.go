// Package kvjson converts between the state machine's commands and results (package kv) and the JSON of the REST API
// (package api). A client service uses it for requests, and the Go client for the commands on its stream.
package kvjson
