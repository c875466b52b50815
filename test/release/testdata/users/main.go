// Command users is written against the client package of the last release, and must
// compile and work unchanged.
//
//	users PAUSE PREFIX SERVICE...
//
// It runs several workloads through the client services until its standard input ends. Each workload waits PAUSE
// between two rounds of requests, and uses keys that begin with PREFIX. The command then prints, as JSON, which writes
// failed, were lost or took effect twice. With ROOT_PASSWORD set, it works as root, and also tests logins.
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

// report is the command's output.
type report struct {
	Writes int `json:"writes"`
	// Failed, Lost and Twice have a sentence for each case.
	Failed  []string      `json:"failed"`
	Lost    []string      `json:"lost"`
	Twice   []string      `json:"twice"`
	Slowest time.Duration `json:"slowest"`
}

// users is the client and the results that all workloads share. name is the prefix of their keys, and end is closed
// when they must stop.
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

// rounds calls round until the run ends, and returns the number of successful rounds. It stops when round returns
// false, because after a failed write the expected result of the next one is unknown.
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

// told records the outcome and the duration of a write, and reports whether it succeeded.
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

// same checks a number that grows with each write. Less than want counts as a lost write, and more as a repeated one.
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

// read runs a read with a timeout of a minute. It is recorded only if it fails.
func (u *users) read(what string, ask func(context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := ask(ctx); err != nil {
		u.told(what, time.Now(), err)
	}
}
