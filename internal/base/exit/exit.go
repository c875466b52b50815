package exit

import (
	"errors"
	"fmt"
)

// Each exit code has the same meaning for every command.
const (
	OK          = 0
	Failure     = 1
	Usage       = 2
	NotFound    = 3
	Conflict    = 4
	Unavailable = 5
	Unknown     = 6
	Denied      = 7
	NoProgram   = 127
	Interrupted = 130
)

// Codes lists the exit codes with their meanings.
var Codes = []struct {
	Code    int
	Meaning string
}{
	{OK, "success"},
	{Failure, "any other error"},
	{Usage, "a command, flag or value is wrong; nothing was done"},
	{NotFound, "not found"},
	{Conflict, "conflict with the current state"},
	{Unavailable, "unavailable: this call certainly applied nothing; send it again"},
	{Unknown, "unknown: it may be applied now, later or never; see paxosctl outcome"},
	{Denied, "not allowed: log in, use a trusted certificate, or ask for the right; nothing was changed"},
	{NoProgram, "the command to run is missing or not executable"},
	{Interrupted, "interrupted by Ctrl-C or SIGTERM before it was done"},
}

// Error is an error with an exit code and a hint.
type Error struct {
	Code  int
	Hint  string
	Err   error
	cause error // the service's answer, if Err only describes it
}

func (f *Error) Error() string { return f.Err.Error() }

func (f *Error) Unwrap() []error {
	if f.cause == nil {
		return []error{f.Err}
	}
	return []error{f.Err, f.cause}
}

// Because attaches the service's answer, which JSON output includes.
func (f *Error) Because(cause error) error {
	f.cause = cause
	return f
}

// Usagef returns an error with the code Usage.
func Usagef(format string, args ...any) error { return Errorf(Usage, "see --help", format, args...) }

// Errorf returns an *Error with an exit code, a hint and a formatted message.
func Errorf(code int, hint, format string, args ...any) error {
	return &Error{Code: code, Hint: hint, Err: fmt.Errorf(format, args...)}
}

// Status is the exit status of a program that has already reported its failure.
type Status int

func (e Status) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// ErrInterrupted is the error of a command that a signal has stopped.
var ErrInterrupted = errors.New("interrupted before it was done")
