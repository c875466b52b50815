package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"paxos/client"
)

// This file has the workloads, each a method of users. They share four helpers of main.go:
//   - rounds repeats a function until the run ends or the function returns false.
//   - told records the outcome of a write, and reports whether it succeeded.
//   - same compares a count with the expected one, and records a lost or repeated write if they differ.
//   - read runs a read, and records a failure.

// always is a context without a deadline, so that only the client's own timeouts apply.
var always = context.Background()

// count increments a counter and appends to lists that nobody else writes. So each result shows whether all earlier
// writes took effect exactly once.
func (u *users) count() {
	key, sum := u.name+"/count", 0
	u.rounds(func(i int) bool {
		began := time.Now()
		w, err := u.Increment(always, key, 1)
		if !u.told("increment", began, err) {
			return false
		}
		sum++
		if n, err := w.Key.Int(); err == nil {
			u.same("a sum", int(n), sum)
		}
		began = time.Now()
		w, err = u.Append(always, fmt.Sprintf("%s/list/%d", u.name, i/100), i)
		if !u.told("append", began, err) {
			return false
		}
		u.same("items of a list", int(w.Count), i%100+1)
		return true
	})
	u.read("the sum", func(ctx context.Context) error {
		got, err := u.Get(ctx, key)
		if n, wrong := got.Int(); err == nil && wrong == nil {
			u.same("the last sum", int(n), sum)
		}
		return err
	})
}

// keys creates keys in transactions, and deletes half of them.
func (u *users) keys() {
	left := 0
	u.rounds(func(i int) bool {
		key, began := fmt.Sprintf("%s/key/%d", u.name, i), time.Now()
		w, err := u.Txn(always, client.Txn{
			If:   []client.Condition{client.Missing(key)},
			Then: []client.Operation{client.ThenPut(key, "1")},
		})
		if err == nil && !w.Succeeded {
			u.same("a key was there before it was made", 1, 0)
		}
		if !u.told("transaction", began, err) {
			return false
		}
		left++
		if i%2 == 0 {
			return true
		}
		began = time.Now()
		w, err = u.Delete(always, key)
		if !u.told("delete", began, err) {
			return false
		}
		left--
		u.same("keys deleted", int(w.Deleted), 1)
		return true
	})
	u.read("the keys", func(ctx context.Context) error {
		keys, err := u.Count(ctx, client.Prefix(u.name+"/key/"))
		if err == nil {
			u.same("keys", int(keys.Count), left)
		}
		return err
	})
}

// send appends values to the log, each with its own idempotency key. Each must then be in the log once.
func (u *users) send() {
	sent := u.rounds(func(i int) bool {
		value, began := u.value(i), time.Now()
		_, err := u.Send(always, value, client.Key(value))
		return u.told("send", began, err)
	})
	// A learner returns only the values that it has applied, so read again until all have arrived.
	there := map[string]int{}
	u.read("the values", func(ctx context.Context) error {
		for len(there) < sent && ctx.Err() == nil {
			clear(there)
			for v, err := range u.ReadAll(ctx, client.Cursor{}) {
				if err != nil {
					return err
				}
				if strings.HasPrefix(v.Value, u.value("")) {
					there[v.Value]++
				}
			}
		}
		return nil
	})
	for i := range sent {
		u.same(u.value(i), there[u.value(i)], 1)
	}
}

func (u *users) value(i any) string { return fmt.Sprint(u.name, "/value/", i) }

// lock increments a number by reading and rewriting it under a lock. Two holders at once would lose an increment.
func (u *users) lock() {
	u.rounds(func(i int) bool {
		began := time.Now()
		ctx, cancel := context.WithTimeout(always, 20*time.Second)
		defer cancel()
		lock, err := u.Lock(ctx, "the lock of all")
		if !u.told("lock", began, err) {
			return false
		}
		sum := 0
		u.read("the locked sum", func(ctx context.Context) error {
			got, err := u.Get(ctx, "locked/sum")
			if errors.Is(err, client.ErrNotFound) {
				return nil
			}
			sum, _ = strconv.Atoi(got.Text())
			return err
		})
		began = time.Now()
		_, err = u.Put(always, "locked/sum", strconv.Itoa(sum+1), lock.Fence())
		if !u.told("put with a fence", began, err) {
			return false
		}
		began = time.Now()
		return u.told("increment", began, u.beside()) && u.told("unlock", began, lock.Unlock(always))
	})
}

// beside counts a write under the lock in a second, atomic counter. The test compares the two counters.
func (u *users) beside() error {
	_, err := u.Increment(always, "locked/writes", 1)
	return err
}

// lease attaches a key to a new lease, revokes the lease, and checks that the key is gone.
func (u *users) lease() {
	key := u.name + "/leased"
	u.rounds(func(i int) bool {
		began := time.Now()
		lease, err := u.Grant(always, time.Minute)
		if !u.told("grant", began, err) {
			return false
		}
		began = time.Now()
		_, err = u.Put(always, key, "1", client.WithLease(lease.ID))
		if !u.told("put with a lease", began, err) {
			return false
		}
		began = time.Now()
		_, err = u.Revoke(always, lease.ID)
		if !u.told("revoke", began, err) {
			return false
		}
		u.read("a key whose lease has ended", func(ctx context.Context) error {
			_, err := u.Get(ctx, key)
			if err == nil {
				u.same("keys whose lease has ended", 1, 0)
			}
			if errors.Is(err, client.ErrNotFound) {
				return nil
			}
			return err
		})
		return true
	})
}

// keepLease renews one lease for the whole run, and checks that its key still exists at the end.
func (u *users) keepLease() {
	ctx, cancel := context.WithCancel(always)
	go func() { <-u.end; cancel() }()
	key, began := u.name+"/kept", time.Now()
	lease, err := u.Grant(always, 10*time.Second)
	if !u.told("grant", began, err) {
		return
	}
	_, err = u.Put(always, key, "1", client.WithLease(lease.ID))
	if !u.told("put with a lease", began, err) {
		return
	}
	err = u.KeepAliveUntil(ctx, lease.ID)
	if !u.told("keep alive", time.Now(), err) {
		return
	}
	u.read("a key whose lease was kept alive", func(ctx context.Context) error {
		_, err := u.Get(ctx, key)
		return err
	})
}

// watch checks that one watch delivers each change of a key once, in order.
func (u *users) watch() {
	key, began := u.name+"/watched", time.Now()
	first, err := u.Put(always, key, "0")
	if !u.told("put", began, err) {
		return
	}
	ctx, cancel := context.WithTimeout(always, time.Hour)
	defer cancel()
	done := make(chan struct{})
	go func() {
		defer close(done)
		next := 0
		for changes, err := range u.Watch(ctx, client.One(key), client.WatchFrom(first.Revision)) {
			if err != nil {
				u.told("watch", time.Now(), err)
				return
			}
			for _, e := range changes.Events {
				if e.Text() == "end" {
					return
				}
				n, _ := e.Int()
				u.same("a change that was watched", next, int(n))
				next = int(n) + 1
			}
		}
	}()
	u.rounds(func(i int) bool {
		began := time.Now()
		_, err := u.Put(always, key, strconv.Itoa(i+1))
		return u.told("put", began, err)
	})
	_, err = u.Put(always, key, "end")
	u.told("put", time.Now(), err)
	<-done
}

// curl increments a counter over REST, without the Go client. It resends each write to the next client service, with
// the same idempotency key, until it gets a response. It then sends it once more, as if that response had been lost.
func (u *users) curl() {
	key, sum := u.name+"%2Fcurl", 0
	u.rounds(func(i int) bool {
		began := time.Now()
		got, err := 0, errors.New("")
		for turn := i + 1; err != nil && time.Since(began) < 10*time.Second; turn++ {
			if got, err = post(u.services[turn%len(u.services)], key, fmt.Sprint(u.name, i)); err != nil {
				time.Sleep(u.pause)
			}
		}
		if !u.told("POST", began, err) {
			return false
		}
		sum++
		u.same("a sum over REST", got, sum)
		if again, err := post(u.services[i%len(u.services)], key, fmt.Sprint(u.name, i)); err == nil {
			u.same("a sum over REST, sent again", again, sum)
		}
		return true
	})
}

var web = &http.Client{Timeout: 3 * time.Second}

// post increments a key, and returns its new value.
func post(service, key, idempotency string) (int, error) {
	r, err := http.NewRequest(http.MethodPost, "http://"+service+"/kv/"+key,
		bytes.NewReader([]byte(`{"increment":"1"}`)))
	if err != nil {
		return 0, err
	}
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Idempotency-Key", idempotency)
	if password != "" {
		r.SetBasicAuth("root", password)
	}
	answer, err := web.Do(r)
	if err != nil {
		return 0, err
	}
	defer func() { _ = answer.Body.Close() }()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%s: %s: %w", answer.Status, text, err)
	}
	var w client.Written
	if err := json.Unmarshal(text, &w); err != nil {
		return 0, err
	}
	n, err := w.Key.Int()
	return int(n), err
}
