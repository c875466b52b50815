// Package http1 answers frequent requests on the connection's own goroutine, from
// its own buffers. It reads a strict, small subset of HTTP/1.1: known methods, paths
// and headers, and a body of known length. Listener hands a connection on which
// anything else comes over to net/http, with the bytes that were read, and takes it
// back with the next request of the subset.
//
// net/http and gin cost a client service more than the rest of a write. fasthttp
// does not fit: it would replace gin, all handlers and the streams too, and it
// reads some requests more loosely.
//
// It never refuses a request: what is outside the subset is for net/http to judge, and
// what is inside it net/http reads the same (FuzzRequests; FuzzBothEdges in internal/frontend/rest).
// It knows no endpoint, no JSON and no loop; internal/frontend/rest gives it the handlers.
package http1
