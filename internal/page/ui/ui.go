// Package ui holds the files of the web page: ES modules and a style sheet, which browsers load as they are.
//
// It serves nothing: internal/page does. README.md in this directory explains the modules and their tools.
package ui

import "embed"

// Files has the directory static.
//
//go:embed static
var Files embed.FS
