// Command users is written against the client package of the last release, and must
// compile and work unchanged. Its users write through the services named by its arguments,
// from the third on, until its standard input ends. The first is how long each of them
// waits between two rounds, the second the prefix of their keys. Then it prints as JSON
// what they were told, and what of it was not so. With ROOT_PASSWORD they work as root, and also log in.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"paxos/client"
)

// report is what the users were told.
type report struct {
	Writes int `json:"writes"`
	// Failed, Lost and Twice have a sentence for each case.
	Failed  []string      `json:"failed"`
	Lost    []string      `json:"lost"`
	Twice   []string      `json:"twice"`
	Slowest time.Duration `json:"slowest"`
}

type users struct {
	*client.Client
	services []string
	name     string
	pause    time.Duration
	end      chan struct{}

	mu sync.Mutex
	report
}

func main() {
	pause, wrong := time.ParseDuration(os.Args[1])
	c, err := client.New(os.Args[3:], credentials()...)
	if err := errors.Join(wrong, err); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(2)
	}
	u := &users{Client: c, services: os.Args[3:], name: os.Args[2], pause: pause, end: make(chan struct{})}
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		close(u.end)
	}()
	var group sync.WaitGroup
	for _, use := range []func(){u.count, u.keys, u.send, u.lock, u.lease, u.keepLease, u.watch, u.curl, u.login} {
		group.Go(use)
	}
	group.Wait()
	c.Close()
	if err := json.NewEncoder(os.Stdout).Encode(u.report); err != nil {
		os.Exit(1)
	}
}

// rounds repeats a round until the end, and gives how many there were. A round that
// gives false is the last: after a failed write nobody knows what the next must give.
func (u *users) rounds(round func(i int) bool) int {
	for i := 0; ; i++ {
		select {
		case <-u.end:
			return i
		case <-time.After(u.pause):
		}
		if !round(i) {
			return i
		}
	}
}

// told notes a write that began then, and reports whether it succeeded.
func (u *users) told(what string, began time.Time, err error) bool {
	took := time.Since(began)
	u.mu.Lock()
	defer u.mu.Unlock()
	u.Writes++
	u.Slowest = max(u.Slowest, took)
	if err != nil {
		u.Failed = append(u.Failed, fmt.Sprintf("%s: %s, at %s for %v: %v",
			u.name, what, began.Format("15:04:05.000"), took.Round(time.Millisecond), err))
	}
	return err == nil
}

// same compares a number that grows with each write with what it must be.
func (u *users) same(what string, got, want int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	text := fmt.Sprintf("%s: %s: %d, not %d", u.name, what, got, want)
	if got < want {
		u.Lost = append(u.Lost, text)
	} else if got > want {
		u.Twice = append(u.Twice, text)
	}
}

// read asks until there is an answer: only writes are counted.
func (u *users) read(what string, ask func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := ask(ctx); err != nil {
		u.told(what, time.Now(), err)
	}
}
