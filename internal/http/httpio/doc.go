// Package httpio reads the parameters, headers and paths of REST requests, and
// writes answers and problems. It has no endpoint and asks no node.
//
// Its neighbours: the endpoints in internal/frontend/rest and its other packages use it;
// internal/store checks and does what was asked, and names what went wrong.
package httpio
