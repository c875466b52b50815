// Package keys has the commands that read and write keys, values, leases, locks and elections. Files of keys are in
// package transfer.
package keys
