// Package transfer has the commands export and import. Package keyfile defines the file formats, and
// package undo compares and writes the keys of an import.
package transfer
