//go:build linux

package chaos

import (
	"context"
	"slices"
	"strings"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/paxos"
)

// step is one action of the simulated operator, who changes the members, or one simulated accident. Each step leaves 3
// to 5 acceptors, quorums that tolerate the loss of one acceptor, and 2 or 3 learners. No step loses more disks than
// every listed configuration tolerates.
//
// In a change, Renew lists the acceptors whose disks are replaced under the same id. AtOnce allows a change that cannot
// complete without its new acceptors.
type step struct {
	name string
	run  func(*operator, context.Context) error
}

const (
	minAcceptors, maxAcceptors = 3, 5
	minLearners                = 2
)

var (
	learnerStep = step{"a learner comes or goes", (*operator).changeLearners}
	// The last step needs a disk that an earlier step has replaced.
	steps = []step{
		{"add", (*operator).add},
		{"remove", (*operator).remove},
		{"replace", (*operator).replace},
		{"resize quorums", (*operator).resize},
		learnerStep,
		{"a disk is emptied", (*operator).emptyDisks},
		{"a disk is damaged", (*operator).damageDisks},
		{"a newcomer dies", (*operator).loseNewcomer},
		{"a learner dies", (*operator).loseLearner},
		{"two of one id", (*operator).startDuplicate},
		{"an old disk wakes", (*operator).restartOldDisks},
	}
)

// shuffledSteps returns every step once, in random order except for the last.
func (o *operator) shuffledSteps() []step {
	list := slices.Clone(steps)
	o.rng.Shuffle(len(list)-1, func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// split returns count random ids, and the rest.
func (o *operator) split(ids []paxos.NodeID, count int) (picked, others []paxos.NodeID) {
	ids = slices.Clone(ids)
	o.rng.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	return ids[:count:count], ids[count:]
}

// planReplacement starts new acceptors, and returns the change that adds them and removes some others.
func (o *operator) planReplacement(added, removed int) (change client.MemberChange, newcomers []paxos.NodeID,
	err error) {
	change = o.currentMembers()
	_, stay := o.split(change.Acceptors, removed)
	newcomers, err = o.startNewcomers(paxos.AcceptorRole, added)
	change.Acceptors = append(stay, newcomers...)
	return change, newcomers, err
}

// changeAcceptors adds and removes acceptors. None of them is lost meanwhile, so one change can do both.
func (o *operator) changeAcceptors(ctx context.Context, added, removed int) error {
	change, _, err := o.planReplacement(added, removed)
	if err != nil {
		return err
	}
	change.AtOnce = removed > 1 && added > 0 || o.rng.IntN(2) == 0
	return o.change(ctx, change)
}

func (o *operator) add(ctx context.Context) error {
	if len(o.current.Disks) == maxAcceptors {
		if err := o.remove(ctx); err != nil {
			return err
		}
	}
	return o.changeAcceptors(ctx, 1+o.rng.IntN(maxAcceptors-len(o.current.Disks)), 0)
}

func (o *operator) remove(ctx context.Context) error {
	if len(o.current.Disks) == minAcceptors {
		if err := o.add(ctx); err != nil {
			return err
		}
	}
	return o.changeAcceptors(ctx, 0, 1+o.rng.IntN(len(o.current.Disks)-minAcceptors))
}

// replace replaces up to three acceptors, which may be all of them.
func (o *operator) replace(ctx context.Context) error {
	count := min(1+o.rng.IntN(3), len(o.c.freeHosts(paxos.AcceptorRole)))
	return o.changeAcceptors(ctx, count, count)
}

// resize sets one of the read and write quorums to all acceptors but one, and the other to two. The next change of
// members resets the sizes, but the healing of a lost disk keeps them.
func (o *operator) resize(ctx context.Context) error {
	if len(o.current.Disks) == minAcceptors {
		if err := o.add(ctx); err != nil {
			return err
		}
	}
	change := o.currentMembers()
	change.Read, change.Write = 2, uint32(len(change.Acceptors)-1)
	if o.current.Read == 2 || o.current.Write != 2 && o.rng.IntN(2) == 0 {
		change.Read, change.Write = change.Write, change.Read
	}
	return o.change(ctx, change)
}

func (o *operator) changeLearners(ctx context.Context) error {
	change := o.currentMembers()
	if len(change.Learners) > minLearners {
		_, change.Learners = o.split(change.Learners, 1)
		return o.change(ctx, change)
	}
	newcomers, err := o.startNewcomers(paxos.LearnerRole, 1)
	if err != nil {
		return err
	}
	_, stay := o.split(change.Learners, o.rng.IntN(2))
	change.Learners = append(stay, newcomers...)
	return o.change(ctx, change)
}

func (o *operator) emptyDisks(ctx context.Context) error {
	return o.loseDisks(ctx, func(id paxos.NodeID, content files) files {
		o.oldDisks = append(o.oldDisks, oldDisk{id, paxos.AcceptorRole, content})
		return nil
	})
}

// damageDisks flips a bit near the beginning of the identity file, or of all segments of the journal.
func (o *operator) damageDisks(ctx context.Context) error {
	return o.loseDisks(ctx, func(_ paxos.NodeID, content files) files {
		const offset = 20
		suffix := []string{"identity", ".wal"}[o.rng.IntN(2)]
		for name, bytes := range content {
			if strings.HasSuffix(name, suffix) && len(bytes) > offset {
				bytes[offset] ^= 1
			}
		}
		return content
	})
}

// loseDisks kills some acceptors, and restarts each on the files that the function damage returns for it. It picks at
// most as many as the configuration tolerates: enough must remain for both quorums. They must heal by themselves.
func (o *operator) loseDisks(ctx context.Context, damage func(paxos.NodeID, files) files) error {
	change := o.currentMembers()
	change.Read, change.Write = o.current.Read, o.current.Write
	change.Renew, _ = o.split(change.Acceptors, 1+o.rng.IntN(len(change.Acceptors)-o.current.Lead()))
	for _, id := range change.Renew {
		// A disk that does not know yet that it is a member would restart as one that waits to join.
		if err := o.awaitStatus(ctx, o.members[id], "ok"); err != nil {
			return err
		}
	}
	for _, id := range change.Renew {
		content, err := o.kill(id)
		if err != nil {
			return err
		}
		if o.members[id], err = o.launchOn(o.members[id].host, id, damage(id, content)); err != nil {
			return err
		}
	}
	o.counts[disksHealed] += int64(len(change.Renew))
	return o.awaitComplete(ctx, change)
}

// loseNewcomer kills a new acceptor as soon as it is listed. The change must complete without that acceptor, and the
// next change replaces it.
func (o *operator) loseNewcomer(ctx context.Context) error {
	change, dead, err := o.planReplacement(1, 1)
	if err != nil {
		return err
	}
	if err := o.propose(ctx, change); err != nil {
		return err
	}
	if _, err := o.kill(dead[0]); err != nil {
		return err
	}
	if err := o.awaitComplete(ctx, change); err != nil {
		return err
	}
	next, err := o.startNewcomers(paxos.AcceptorRole, 1)
	if err != nil {
		return err
	}
	change.Acceptors = append(slices.DeleteFunc(change.Acceptors, func(id paxos.NodeID) bool { return id == dead[0] }),
		next...)
	return o.change(ctx, change)
}

// loseLearner kills a learner in the middle of a change, which may need its snapshot, and replaces it at once.
func (o *operator) loseLearner(ctx context.Context) error {
	change, _, err := o.planReplacement(1, 1)
	if err != nil {
		return err
	}
	next, err := o.startNewcomers(paxos.LearnerRole, 1)
	if err != nil {
		return err
	}
	if err := o.propose(ctx, change); err != nil {
		return err
	}
	dead, stay := o.split(change.Learners, 1)
	content, err := o.kill(dead[0])
	if err != nil {
		return err
	}
	o.oldDisks = append(o.oldDisks, oldDisk{dead[0], paxos.LearnerRole, content})
	change.Learners = append(stay, next...)
	return o.change(ctx, change)
}

// startDuplicate starts a second process under a member's id, with its own disk. After a while, a change of members
// replaces the member's disk by that one. Healing does so earlier if a fault has silenced the first process.
func (o *operator) startDuplicate(ctx context.Context) error {
	change := o.currentMembers()
	change.Read, change.Write = o.current.Read, o.current.Write
	change.Renew, _ = o.split(change.Acceptors, 1)
	change.AtOnce = true
	id := change.Renew[0]
	second, err := o.launch(id, paxos.AcceptorRole, nil)
	if err != nil {
		return err
	}
	sleep.For(ctx, healAfter+time.Duration(o.rng.Int64N(int64(2*healAfter))))
	o.members[id] = second
	return o.change(ctx, change)
}

// restartOldDisks starts nodes on the disks that were replaced while their nodes were dead, one after another. Each
// such node believes that it is a member, and an acceptor's id may belong to a member again.
func (o *operator) restartOldDisks(ctx context.Context) error {
	for _, old := range o.oldDisks {
		if old.role == paxos.LearnerRole && o.members[old.id] != nil {
			continue // learners have no store id by which to tell two apart
		}
		n, err := o.launch(old.id, old.role, old.files)
		if err != nil {
			return err
		}
		if old.role == paxos.LearnerRole {
			sleep.For(ctx, time.Second)
		} else if err := o.awaitStatus(ctx, n, "left"); err != nil {
			return err
		}
		if err := o.c.retire(n); err != nil {
			return err
		}
	}
	o.oldDisks = nil
	return nil
}
