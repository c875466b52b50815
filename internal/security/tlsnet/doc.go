// Package tlsnet opens connections to other nodes, and secures incoming connections. It uses TLS, unless plain
// connections are allowed. It reloads certificates when their files change, closes the connections that they no longer
// trust, and holds the cluster's TLS requirement (Policy).
//
// It does not speak HTTP, and does not decide what a caller may do. internal/security/certs extracts the names from a
// certificate, and internal/frontend/rest and internal/node/transport decide what those names may request.
package tlsnet
