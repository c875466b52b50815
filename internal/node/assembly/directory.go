package assembly

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/disk/wal"
	"paxos/internal/node/config"
	"paxos/paxos"
)

const lockRetryInterval = 100 * time.Millisecond

// takeDirectory locks the data directory for this process, and returns its name. Unless --allow-unsafe-filesystem is
// set, it refuses a file system that loses its data when the host stops.
func (r *instance) takeDirectory(ctx context.Context) (string, error) {
	s := r.settings
	dir := filepath.Clean(s.Data)
	var err error
	if r.lock, err = r.lockDirectory(ctx, dir, s); err != nil {
		return "", err
	}
	if s.AllowUnsafe {
		return dir, nil
	}
	return dir, r.Disk.CheckFileSystem(dir)
}

// lockDirectory takes the lock on dir. If another process holds it, lockDirectory waits for up to s.LockWait: on
// Kubernetes, the successor of a deleted pod starts while the old pod is still stopping.
func (o Options) lockDirectory(ctx context.Context, dir string, s *config.Settings) (wal.Unlocker, error) {
	ctx, cancel := context.WithTimeout(ctx, s.LockWait)
	defer cancel()
	ticker := time.NewTicker(lockRetryInterval)
	defer ticker.Stop()
	for logged := false; ; logged = true {
		lock, err := o.Disk.Lock(dir, string(s.ID))
		if !errors.As(err, new(*wal.HeldError)) || ctx.Err() != nil {
			return lock, err
		}
		if !logged {
			o.Log.Warnf("waiting at most %v for the data directory: %v", s.LockWait, err)
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
	}
}

// customMarkerFile is an empty file in the directory of a machine that replicates a program's own state machine.
const customMarkerFile = "replica"

// claimDirectory refuses a machine's directory that the other kind of program has used: the key-value store if custom
// is set, or else a program with its own state machine. It marks a new directory if custom is set.
func (e Environment) claimDirectory(dir string, custom bool) error {
	names, err := e.Disk.ReadDir(dir)
	if err != nil {
		return err
	}
	has := func(name string) bool { return slices.Contains(names, name) }
	switch marked := has(customMarkerFile); {
	case marked == custom:
		return nil
	case marked:
		return fmt.Errorf("%w: --data: %s belongs to a program that uses package replica, and was not changed",
			ErrUsage, dir)
	case has(string(paxos.AcceptorRole)) || has(string(paxos.LearnerRole)):
		return fmt.Errorf("%s belongs to the key-value store (it has no file %q), and was not changed",
			dir, customMarkerFile)
	}
	return wal.WriteFile(e.Disk, filepath.Join(dir, customMarkerFile), nil)
}
