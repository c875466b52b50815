//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"

	"paxos/client"
	"paxos/internal/base/sleep"
	"paxos/paxos"
)

// lockTTL is the TTL of the locks' leases. The store grants no less than a second.
const lockTTL = time.Second

// lockUsers returns the workload that takes locks. Each lock protects one key, its record, which holders write with
// their fencing token. Some users release the lock. Others sleep until another user has it and then write, which must
// be refused. A watch also checks that no earlier holder's write follows a later holder's.
func lockUsers(watch *recordWatch) *workload {
	w := &workload{
		name: "locks", keyPrefix: recordPrefix, model: lockModel,
		forgeries: []forgery{staleValue, unwrittenValue, staleTokenWrite, duplicateToken}, extraCheck: watch.check,
		minCounts: map[string]int{
			"acquire acknowledged": 5, "write acknowledged": 15, "read acknowledged": 50, "release acknowledged": 3,
			"write of a former holder": 1, "write declined": 1},
	}
	for _, name := range []string{"front", "back", "cellar"} {
		l := &rotatingLock{name: name}
		w.workers = append(w.workers, l.holdAndRelease, l.holdAndSleep, l.holdAndRelease, l.holdAndSleep, l.read)
	}
	return w
}

// rotatingLock names the lock that a group of users contends for. The name changes after holdsPerLock acquisitions, so
// that each lock's history stays short.
type rotatingLock struct {
	name         string
	acquisitions atomic.Int64
}

const holdsPerLock = 12

func (l *rotatingLock) currentName() string {
	return fmt.Sprintf("%s-%d", l.name, l.acquisitions.Load()/holdsPerLock)
}

// read reads the lock's record, and adds the read to the lock's history.
func (l *rotatingLock) read(ctx context.Context, u *user) {
	for ; ctx.Err() == nil; sleep.For(ctx, 20*time.Millisecond) {
		u.read(u.randomReader(), l.currentName())
	}
}

// holdAndRelease is a well-behaved user of the Go client.
func (l *rotatingLock) holdAndRelease(ctx context.Context, u *user) {
	cl, err := u.client(u.rng)
	if err != nil {
		u.report.Errorf("%v", err)
		return
	}
	defer cl.Close()
	for n := 0; ctx.Err() == nil; n++ {
		lock, call := l.currentName(), u.rec.now()
		lockCtx, cancel := context.WithTimeout(ctx, 5*time.Second)
		held, err := cl.Lock(lockCtx, lock, client.TTL(lockTTL), client.Owner(fmt.Sprint("worker ", u.id)))
		cancel()
		if err != nil {
			u.rec.count("not acquired by the Go client")
			sleep.For(ctx, 20*time.Millisecond)
			continue
		}
		l.acquisitions.Add(1)
		u.rec.record(u.id, call, opInput{key: lock, kind: "acquire"}, opOutput{token: held.Token()})
		for m := range 2 + u.rng.IntN(3) {
			value := fmt.Sprintf("%d %d-%d-%d", held.Token(), u.id, n, m)
			in := opInput{key: lock, kind: "write", value: value, token: held.Token()}
			result := u.callAndRecord(in, func(ctx context.Context) error {
				_, err := cl.Put(ctx, recordPrefix+lock, value, held.Fence())
				return err
			})
			if result == declined {
				break
			}
		}
		u.callAndRecord(opInput{key: lock, kind: "release", token: held.Token()}, held.Unlock)
	}
}

// callAndRecord performs an operation through the Go client, and records its outcome.
func (u *user) callAndRecord(in opInput, do func(context.Context) error) outcome {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	call := u.rec.now()
	result := u.outcomeOf(do(ctx))
	u.rec.record(u.id, call, in, opOutput{outcome: result})
	return result
}

// outcomeOf returns the outcome that an error of the Go client implies.
func (c *cluster) outcomeOf(err error) outcome {
	var p *client.Problem
	switch {
	case err == nil:
		return acknowledged
	case errors.Is(err, client.ErrUnknown):
		return unknown
	case errors.Is(err, client.ErrUnavailable):
		return refused
	case errors.Is(err, client.ErrConflict) && errors.As(err, &p) && (p.Kind() == "fenced" || p.Kind() == "not-held" || p.Kind() == "no-lease"):
		return declined
	}
	c.report.Errorf("the Go client says: %v", err)
	return unknown
}

// holdAndSleep is a user of plain HTTP that never renews its lease. After its first write it releases the lock, writes
// again just as the lease expires, or writes after it has lost the lock.
func (l *rotatingLock) holdAndSleep(ctx context.Context, u *user) {
	for n := 0; ctx.Err() == nil; n++ {
		lock, call := l.currentName(), u.rec.now()
		body := fmt.Sprintf(`{"ttl_ms":"%d","value":"worker %d"}`, lockTTL.Milliseconds(), u.id)
		a := u.send(u.randomNode(paxos.ClientRole), http.MethodPost, "/lock/"+lock+"?timeout=1500ms", body, nil)
		var placed client.Placed
		if !u.decodeOK(a, &placed) {
			u.rec.count("not acquired over HTTP")
			sleep.For(ctx, 20*time.Millisecond)
			continue
		}
		if !placed.Held || placed.Token == 0 {
			u.report.Errorf("answered with 200, and not held: %s", a.body)
		}
		l.acquisitions.Add(1)
		token := uint64(placed.Token)
		u.rec.record(u.id, call, opInput{key: lock, kind: "acquire"}, opOutput{token: token})
		write := func(m int) outcome {
			value := fmt.Sprintf("%d %d-%d-%d", token, u.id, n, m)
			return u.write(opInput{key: lock, kind: "write", value: value, token: token}).outcome
		}
		write(0)
		switch u.rng.IntN(4) {
		case 0:
			u.write(opInput{key: lock, kind: "release", token: token})
		case 1:
			// The lease expires about now, so this may or may not be in time.
			sleep.For(ctx, lockTTL-100*time.Millisecond+time.Duration(u.rng.IntN(400))*time.Millisecond)
			write(1)
		default:
			u.writeAfterExpiry(lock, placed, func() outcome { return write(1) })
		}
	}
}

// writeAfterExpiry waits until the holder has lost the lock, and then writes with the old token, which must fail.
func (u *user) writeAfterExpiry(lock string, mine client.Placed, write func() outcome) {
	for began := time.Now(); ; sleep.For(context.Background(), 50*time.Millisecond) {
		if time.Since(began) > 30*time.Second {
			u.report.Errorf("the lock %q is held with token %d for 30 s, and its lease was granted for %v",
				lock, mine.Token, lockTTL)
			return
		}
		var q client.Queue
		a := u.send(u.randomReader(), http.MethodGet, "/lock/"+lock+"?timeout=1s", "", nil)
		if !u.decodeOK(a, &q) || q.Holder != nil && q.Holder.Token == mine.Token {
			continue
		}
		if result := write(); result == acknowledged {
			u.report.Errorf("a write with token %d of %q took effect when the lock was seen to be another's",
				mine.Token, lock)
		} else if result == declined {
			u.rec.count("write of a former holder")
		}
		return
	}
}
