//go:build !linux

package load

import "errors"

// hasDefaultPolicy reports false: only Linux has SCHED_BATCH.
func hasDefaultPolicy(int) bool { return false }

// setBatchPolicy always fails.
func setBatchPolicy(int, bool) error { return errors.ErrUnsupported }
