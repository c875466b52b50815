package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"time"
)

var (
	jobs     = []byte("jobs")     // id → job
	payloads = []byte("payloads") // id → payload
	pending  = []byte("pending")  // due time and id → id, for each job that is not done
	buckets  = [][]byte{jobs, payloads, pending}
)

// timeout is how long a worker has a job to itself. It is in log time, on which all replicas agree.
const timeout = 5 * time.Second

// job is the stored state of one job. Its ID is the log index of the command that added it.
type job struct {
	ID      uint64
	Due     time.Duration // the log time from which a worker may take it
	Attempt int
	Worker  string
	Done    bool
	Result  string
}

func (j job) pendingKey() []byte { return append(key(uint64(j.Due)), key(j.ID)...) }

// command is a line of JSON. A payload may follow it.
type command struct {
	Op string // add, take or finish
	job
}

func (c command) encode(payload ...byte) []byte {
	line, _ := json.Marshal(c) // it has only numbers and strings
	return append(append(line, '\n'), payload...)
}

// Apply returns the job that a command has changed, or nothing. A bad command is not an error: that would stop all
// replicas.
func (b batch) Apply(index uint64, now time.Duration, data []byte) ([]byte, error) {
	var c command
	line, payload, _ := bytes.Cut(data, []byte("\n"))
	if json.Unmarshal(line, &c) != nil {
		return nil, nil
	}
	switch c.Op {
	case "add":
		result, err := b.replace(job{}, job{ID: index, Due: now})
		return result, errors.Join(err, b.Bucket(payloads).Put(key(index), payload))
	case "take":
		_, id := b.Bucket(pending).Cursor().First()
		if j, ok := b.load(id); ok && j.Due <= now {
			return b.replace(j, job{ID: j.ID, Due: now + timeout, Attempt: j.Attempt + 1, Worker: c.Worker})
		}
	case "finish": // only the latest attempt counts
		if j, ok := b.load(key(c.ID)); ok && !j.Done && j.Attempt == c.Attempt {
			return b.replace(j, job{ID: j.ID, Attempt: j.Attempt, Worker: j.Worker, Done: true, Result: c.Result})
		}
	}
	return nil, nil
}

func (b batch) load(id []byte) (j job, ok bool) {
	ok = json.Unmarshal(b.Bucket(jobs).Get(id), &j) == nil
	return j, ok
}

// replace stores j in place of old, updates the pending list, and returns j as JSON.
func (b batch) replace(old, j job) ([]byte, error) {
	data, err := json.Marshal(j)
	err = errors.Join(err, b.Bucket(jobs).Put(key(j.ID), data), b.Bucket(pending).Delete(old.pendingKey()))
	if err == nil && !j.Done {
		err = b.Bucket(pending).Put(j.pendingKey(), key(j.ID))
	}
	return data, err
}
