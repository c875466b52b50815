package assembly

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"time"

	"paxos/internal/base/sleep"
	"paxos/internal/base/tuning"
	"paxos/internal/disk/snapshot"
	"paxos/internal/node/transport"
	"paxos/paxos"
)

// An acceptor keeps a file with what its process has heard of all disks, and tells that to each proposer and learner.
// So a quorum that includes it refuses an old copy of another disk, also after all nodes have restarted. Whatever a
// disk has once reported stays true, so an outdated file raises no false alarm, and no write waits for the file.
const (
	// livesName has checksums, because a damaged count would condemn an intact disk.
	livesName = "lives"
	// A new start of a disk is saved after livesEvery. Counts of records, which change with each write, wait longer.
	livesEvery     = time.Second
	positionsEvery = 10 * time.Second
)

// connectLives prepares the hub for the handshakes. ctx ends when the loop takes no more messages.
func (r *running) connectLives(ctx context.Context) {
	switch r.settings.Role {
	case paxos.ProposerRole, paxos.LearnerRole:
		r.hub.Remember = func(heard paxos.Remembered) error {
			return r.loop.Submit(ctx, paxos.Envelope{To: r.settings.ID, Message: heard})
		}
	case paxos.AcceptorRole:
		if r.hub.Memory = new(transport.Memory); r.machine != nil {
			r.hub.Memory = &r.machine.lives
		}
		stored, err := r.readLives()
		if err != nil {
			r.Log.Warnf("ignoring the file %s: %v", livesName, err)
		}
		for _, heard := range stored {
			r.hub.Memory.Remember(heard)
		}
	}
}

// hearingLives wraps admit, so that a machine remembers what its nodes hear of the disks. A single acceptor hears no
// other, and asks the learners (see routes.Server.askCount).
func (r *running) hearingLives(admit func(paxos.Envelope) error) func(paxos.Envelope) error {
	return func(e paxos.Envelope) error {
		err := admit(e)
		if err == nil {
			r.machine.lives.Hear(e, r.configuration())
		}
		return err
	}
}

func (r *running) livesFile() snapshot.Single {
	return snapshot.NewSingle(r.Disk, filepath.Join(r.settings.Data, livesName))
}

func (r *running) readLives() (list []paxos.Remembered, err error) {
	err = r.livesFile().Read(func(from io.Reader) error { return json.NewDecoder(from).Decode(&list) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return list, nil
}

// saveLives keeps an acceptor's file current, and saves it once more when ctx ends.
func (r *running) saveLives(ctx context.Context) {
	stored, _ := r.readLives() // connectLives has logged the error
	var savedAt time.Time
	for isRunning, isFailing := true, false; isRunning; {
		isRunning = sleep.For(ctx, tuning.UntilNext(livesEvery))
		c := r.configuration()
		if c == nil {
			continue
		}
		heard := slices.DeleteFunc(r.hub.Memory.All(), func(m paxos.Remembered) bool { return !c.Lists(m.Disk) })
		mayWait := isRunning && time.Since(savedAt) < positionsEvery && slices.EqualFunc(heard, stored, isSameStart)
		if mayWait || slices.Equal(heard, stored) {
			continue
		}
		err := r.livesFile().Write(func(to io.Writer) error { return json.NewEncoder(to).Encode(heard) })
		if err == nil {
			stored, savedAt = heard, time.Now()
		} else if !isFailing {
			r.Log.Warnf("cannot save the file %s, retrying: %v", livesName, err)
		}
		isFailing = err != nil
	}
}

func isSameStart(a, b paxos.Remembered) bool {
	a.Life.Position = b.Life.Position
	return a == b
}
