// Package certs creates certificates, and extracts the identities that a certificate names: nodes of a cluster, an
// operator, or a user of the store.
//
// It opens no connection: internal/security/tlsnet does. internal/ctl has the commands.
package certs
