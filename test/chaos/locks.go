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

// shortest is the TTL of the locks' leases. The store grants no less than a second.
const shortest = time.Second

// lockUsers take locks and make fenced writes to each lock's record. Some release the lock. Others sleep until another
// user has it and then write, which must be refused. A watch also checks that no earlier holder's write follows a later
// holder's.
func lockUsers(film *film) *workload {
	w := &workload{
		name: "locks", below: records, model: locks, ways: []forgery{older, foreign, letIn, twice}, judge: film.judge,
		least: map[string]int{
			"acquire acknowledged": 5, "write acknowledged": 15, "read acknowledged": 50, "release acknowledged": 3,
			"write of a former holder": 1, "write declined": 1},
	}
	for _, name := range []string{"front", "back", "cellar"} {
		d := &door{name: name}
		w.workers = append(w.workers, d.holdAndRelease, d.holdAndSleep, d.holdAndRelease, d.holdAndSleep, d.read)
	}
	return w
}

// door is the lock in use. It moves to a new lock after enough acquisitions, so that each lock's history stays short.
type door struct {
	name string
	held atomic.Int64
}

const holdsPerLock = 12

func (d *door) lock() string { return fmt.Sprintf("%s-%d", d.name, d.held.Load()/holdsPerLock) }

// read reads the lock's record, and adds the read to the lock's history.
func (d *door) read(ctx context.Context, u *user) {
	for ; ctx.Err() == nil; sleep.For(ctx, 20*time.Millisecond) {
		u.read(u.reader(), d.lock())
	}
}

// holdAndRelease is a well-behaved user of the Go client.
func (d *door) holdAndRelease(ctx context.Context, u *user) {
	cl, err := u.client(u.dice)
	if err != nil {
		u.report.Errorf("%v", err)
		return
	}
	defer cl.Close()
	for n := 0; ctx.Err() == nil; n++ {
		lock, call := d.lock(), u.r.now()
		waiting, cancel := context.WithTimeout(ctx, 5*time.Second)
		held, err := cl.Lock(waiting, lock, client.TTL(shortest), client.Owner(fmt.Sprint("worker ", u.id)))
		cancel()
		if err != nil {
			u.r.count("not acquired by the Go client")
			sleep.For(ctx, 20*time.Millisecond)
			continue
		}
		d.held.Add(1)
		u.r.note(u.id, call, asked{key: lock, kind: "acquire"}, told{token: held.Token()})
		for m := range 2 + u.dice.IntN(3) {
			value := fmt.Sprintf("%d %d-%d-%d", held.Token(), u.id, n, m)
			in := asked{key: lock, kind: "write", value: value, token: held.Token()}
			f := u.call(in, func(ctx context.Context) error {
				_, err := cl.Put(ctx, records+lock, value, held.Fence())
				return err
			})
			if f == declined {
				break
			}
		}
		u.call(asked{key: lock, kind: "release", token: held.Token()}, held.Unlock)
	}
}

// call performs an operation through the Go client, and records its outcome.
func (u *user) call(in asked, do func(context.Context) error) fate {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	call := u.r.now()
	f := u.fateOf(do(ctx))
	u.r.note(u.id, call, in, told{fate: f})
	return f
}

// fateOf returns the outcome that an error of the Go client implies.
func (c *cluster) fateOf(err error) fate {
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

// holdAndSleep is a user of plain HTTP, who does not renew any lease.
func (d *door) holdAndSleep(ctx context.Context, u *user) {
	for n := 0; ctx.Err() == nil; n++ {
		lock, call := d.lock(), u.r.now()
		body := fmt.Sprintf(`{"ttl_ms":"%d","value":"worker %d"}`, shortest.Milliseconds(), u.id)
		a := u.ask(u.oneOf(paxos.ClientRole), http.MethodPost, "/lock/"+lock+"?timeout=1500ms", body, nil)
		var place client.Placed
		if !u.into(a, &place) {
			u.r.count("not acquired over HTTP")
			sleep.For(ctx, 20*time.Millisecond)
			continue
		}
		if !place.Held || place.Token == 0 {
			u.report.Errorf("answered with 200, and not held: %s", a.body)
		}
		d.held.Add(1)
		token := uint64(place.Token)
		u.r.note(u.id, call, asked{key: lock, kind: "acquire"}, told{token: token})
		write := func(m int) fate {
			value := fmt.Sprintf("%d %d-%d-%d", token, u.id, n, m)
			return u.write(asked{key: lock, kind: "write", value: value, token: token}).fate
		}
		write(0)
		switch u.dice.IntN(4) {
		case 0:
			u.write(asked{key: lock, kind: "release", token: token})
		case 1:
			// The lease expires about now, so this may or may not be in time.
			sleep.For(ctx, shortest-100*time.Millisecond+time.Duration(u.dice.IntN(400))*time.Millisecond)
			write(1)
		default:
			u.oversleep(lock, place, func() fate { return write(1) })
		}
	}
}

// oversleep waits until the holder has lost the lock, and then writes as if it still had it.
func (u *user) oversleep(lock string, mine client.Placed, write func() fate) {
	for began := time.Now(); ; sleep.For(context.Background(), 50*time.Millisecond) {
		if time.Since(began) > 30*time.Second {
			u.report.Errorf("the lock %q is held with token %d for 30 s, and its lease was granted for %v",
				lock, mine.Token, shortest)
			return
		}
		var q client.Queue
		a := u.ask(u.reader(), http.MethodGet, "/lock/"+lock+"?timeout=1s", "", nil)
		if !u.into(a, &q) || q.Holder != nil && q.Holder.Token == mine.Token {
			continue
		}
		if f := write(); f == acknowledged {
			u.report.Errorf("a write with token %d of %q took effect when the lock was seen to be another's",
				mine.Token, lock)
		} else if f == declined {
			u.r.count("write of a former holder")
		}
		return
	}
}
