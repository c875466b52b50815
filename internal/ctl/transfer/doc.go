// Package transfer has the commands export and import. Package keyfile defines the file formats.
package transfer
