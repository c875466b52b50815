// Package certs makes certificates and says for whom they speak: for nodes of a
// cluster, for its operators, or for a user of the store.
//
// It opens no connection: internal/security/tlsnet does, and internal/ctl has the commands.
package certs
