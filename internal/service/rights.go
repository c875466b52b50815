package service

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"time"

	"github.com/sirupsen/logrus"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/internal/node"
	"paxos/internal/store"
	"paxos/paxos"
)

const (
	rightsName = "rights" // the file's name in the data directory
	// rightsRetry is the pause after a failure to write the file.
	rightsRetry = time.Second
)

// rightsFile stores the newest revision of users that a learner has applied while users were enabled. A restart takes
// the learner back to a snapshot, which may still grant rights that were revoked since. Once the loop runs, only the
// loop may call its methods.
type rightsFile struct {
	disk    *node.LearnerDisk
	log     *logrus.Entry
	stored  storedRights // zero if the file is missing, damaged or of another cluster
	retryAt time.Time    // after a failed write, no other is tried before this time
}

// storedRights is the content of the file.
type storedRights struct {
	Cluster  paxos.ClusterID `json:"cluster"`
	Revision uint64          `json:"revision"`
}

// read returns the revision that the learner's users must reach before it serves them. If there is no file for this
// cluster, it returns ifMissing.
func (f *rightsFile) read(ifMissing uint64) uint64 {
	var found storedRights
	err := f.disk.File(rightsName).Read(func(from io.Reader) error { return json.NewDecoder(from).Decode(&found) })
	switch {
	case errors.Is(err, fs.ErrNotExist) || err == nil && found.Cluster != f.disk.Cluster():
		return ifMissing
	case err != nil:
		f.log.Warnf("serving only operators until this learner has caught up: the file %s: %v", rightsName, err)
		return store.UnknownRights
	}
	f.stored = found
	return found.Revision
}

func (f *rightsFile) exists() bool { return !f.stored.Cluster.IsZero() }

// save makes the revision of enabled users durable. If create is set, it also writes a missing file while users are
// disabled.
func (f *rightsFile) save(users *kv.Users, create bool) {
	next := storedRights{}
	if users.Enabled() {
		next.Revision = users.Revision()
	}
	// Skip the write if the file is up to date, or if the last attempt has just failed.
	if next.Revision <= f.stored.Revision && (!create || f.exists()) || time.Now().Before(f.retryAt) {
		return
	}
	if next.Cluster = f.disk.Cluster(); next.Cluster.IsZero() {
		return
	}
	err := f.disk.File(rightsName).Write(func(to io.Writer) error { return json.NewEncoder(to).Encode(next) })
	if err == nil {
		f.stored, f.retryAt = next, time.Time{}
		return
	}
	// A full disk must not stop the learner, which has to apply the deletes that make room.
	if f.retryAt.IsZero() {
		f.log.Warnf("cannot write the file %s, retrying: %v", rightsName, err)
	}
	f.retryAt = time.Now().Add(rightsRetry)
}

// guardRights makes the learner serve only operators until its users have the revision that they had before the
// restart. A learner with TLS and a new disk cannot know whether its cluster has users, so it waits until it has caught
// up.
func (n *storeNode) guardRights() {
	file, ifMissing := &n.stateMachine.rights, uint64(0)
	mayHaveUsers := n.Settings.TLS.ForNodes()
	if mayHaveUsers {
		ifMissing = store.UnknownRights
	}
	n.Reader.RequireRights(file.read(ifMissing))
	// Once the learner serves everybody, a missing file is created, so that the next start need not wait.
	n.Loop.AfterTurns(func() {
		file.save(n.stateMachine.Users(), mayHaveUsers && !file.exists() && !n.Reader.IsLocked())
		n.noteMissingUsers(n.Reader.UsersState() == api.UsersMissing)
	})
}
