package replica

import (
	"bytes"
	"io"

	"paxos/internal/node"
	"paxos/internal/rsm/custom"
)

// initialState returns the storage for what the user's state machine held before the first command. Without that state,
// a state machine that keeps its data in a file of its own would apply the log twice after a restart.
//
// The storage is normally a file. If a directory that is already in use lacks that file, the state is kept only in
// memory: the machine passed to Open may not be new, and the file would make that mistake permanent.
func (r *Replica) initialState(disk *node.LearnerDisk) custom.InitialState {
	exists, err := r.initial.Exists()
	if exists || err != nil || disk.Cluster().IsZero() && r.initialInMemory.snapshot == nil {
		return r.initial
	}
	return &r.initialInMemory
}

// memoryState is a custom.InitialState in memory, for a learner that restarts within the process.
type memoryState struct{ snapshot *bytes.Buffer }

func (s *memoryState) Exists() (bool, error) { return s.snapshot != nil, nil }

func (s *memoryState) Write(write func(io.Writer) error) error {
	s.snapshot = new(bytes.Buffer)
	return write(s.snapshot)
}

func (s *memoryState) Read(read func(io.Reader) error) error {
	return read(bytes.NewReader(s.snapshot.Bytes()))
}
