package ctl

import (
	"paxos/internal/base/exit"
)

// These are short names for the exit codes.
const (
	ExitOK          = exit.OK
	ExitError       = exit.Failure
	ExitUsage       = exit.Usage
	ExitNotFound    = exit.NotFound
	ExitConflict    = exit.Conflict
	ExitUnavailable = exit.Unavailable
	ExitUnknown     = exit.Unknown
	ExitDenied      = exit.Denied
	ExitNoProgram   = exit.NoProgram
	ExitInterrupted = exit.Interrupted
)
