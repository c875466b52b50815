// Package ginmode hides the environment variable GIN_MODE while package gin is initialized. Gin panics during
// initialization if it does not know the value, so a variable that is meant for another program would crash this one
// before main begins.
//
// It does not set gin's mode; package service does, and then calls Restore.
//
// Among the packages whose imports are initialized, Go next initializes the one whose import path sorts first (The Go
// Programming Language Specification, "Program initialization"). This package needs only os and sorts before
// text/template, which needs os too and which gin imports. So it precedes gin as long as it imports nothing else.
package ginmode

import "os"

const variable = "GIN_MODE"

var value, wasSet = os.LookupEnv(variable)

func init() {
	_ = os.Unsetenv(variable) // fails only for an invalid name
}

// Restore sets the variable again, for the programs that this one starts. Call it after gin is initialized.
func Restore() {
	if wasSet {
		_ = os.Setenv(variable, value) // both came from the environment, so they are valid
	}
}
