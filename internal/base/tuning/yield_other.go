//go:build !linux

package tuning

import "errors"

// Yield always fails.
func Yield() error { return errors.ErrUnsupported }
