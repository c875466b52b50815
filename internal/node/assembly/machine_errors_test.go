package assembly

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"
	"testing"

	"paxos/internal/node/config"
	"paxos/paxos"
)

// A learnerError stops only the learner of a machine. An I/O error or a full disk must not become one.
func TestDiskErrorStopsTheMachineAndNotOnlyItsLearner(t *testing.T) {
	r := &instance{machine: &Machine{}, settings: &config.Settings{Role: paxos.LearnerRole}}
	for cause, want := range map[error]bool{
		errors.New("it is damaged"):                     true,
		&fs.PathError{Op: "open", Err: syscall.EACCES}:  true,
		&fs.PathError{Op: "sync", Err: syscall.EIO}:     false,
		&fs.PathError{Op: "write", Err: syscall.ENOSPC}: false,
	} {
		if _, alone := errors.AsType[learnerError](r.asLearnerError(fmt.Errorf("identity: %w", cause))); alone != want {
			t.Errorf("%v: stops only the learner = %v, want %v", cause, alone, want)
		}
	}
}
