// Package transfer has the commands export and import, and writes the keys of restore --prefix. Package keyfile defines
// the file formats.
package transfer
