//go:build !linux

package tuning

import "errors"

// HasDefaultPolicy reports false: only Linux has SCHED_BATCH.
func HasDefaultPolicy(int) bool { return false }

// SetBatchPolicy always fails.
func SetBatchPolicy(int, bool) error { return errors.ErrUnsupported }

// Yield always fails.
func Yield() error { return errors.ErrUnsupported }
