package exit

import (
	"errors"
	"fmt"
)

// The exit codes; each has one meaning, for every command.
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

// Codes are their meanings, for the help texts.
var Codes = []struct {
	Code    int
	Meaning string
}{
	{OK, "it was done"},
	{Failure, "an error that no other code stands for"},
	{Usage, "a command, flag or value is wrong; nothing was done"},
	{NotFound, "what was asked for is not there"},
	{Conflict, "refused, because it contradicts what is there already"},
	{Unavailable, "unavailable: this call certainly applied nothing; send it again"},
	{Unknown, "unknown: it may be applied, now or later, or never; ask for its outcome"},
	{Denied, "not allowed: log in, or ask for the right; nothing was changed"},
	{NoProgram, "the command to run is not there, or is no program"},
	{Interrupted, "interrupted by Ctrl-C or SIGTERM before it was done"},
}

// Error is an error with the exit code that it means, and what to do.
type Error struct {
	Code  int
	Hint  string
	Err   error
	cause error // what a service answered, if err only tells of it
}

// Error implements error.
func (f *Error) Error() string { return f.Err.Error() }

// Unwrap gives what is told, and the cause.
func (f *Error) Unwrap() []error {
	if f.cause == nil {
		return []error{f.Err}
	}
	return []error{f.Err, f.cause}
}

// Because adds the cause; those who read JSON want all of it.
func (f *Error) Because(cause error) error {
	f.cause = cause
	return f
}

func Usagef(format string, args ...any) error { return Errorf(Usage, "see --help", format, args...) }

func Errorf(code int, hint, format string, args ...any) error {
	return &Error{Code: code, Hint: hint, Err: fmt.Errorf(format, args...)}
}

// Status is that of a program which was run, and which said itself what was
// wrong.
type Status int

// Error implements error.
func (e Status) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// ErrInterrupted: a signal came before the command was done.
var ErrInterrupted = errors.New("interrupted before it was done")
