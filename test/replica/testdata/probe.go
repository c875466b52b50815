package main

// The tests add this file to examples/jobs, a replicated job queue whose leader runs a worker. It records each applied
// command, in the same database transaction as the command. It also lets a test propose a command with the context of
// a worker whose leader was replaced, which must be refused.

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/bbolt"

	"paxos/replica"
)

// history names the bucket of applied commands. It maps a sequence number to a line of JSON.
var history = []byte("history")

func init() { buckets = append(buckets, history) }

type recordingStore struct{ *store }

type recordingBatch struct{ batch }

func (s recordingStore) Begin() (replica.Batch, error) {
	b, err := s.store.Begin()
	return recordingBatch{b.(batch)}, err
}

func (b recordingBatch) Apply(index uint64, now time.Duration, data []byte) ([]byte, error) {
	result, err := b.batch.Apply(index, now, data)
	line, payload, _ := bytes.Cut(data, []byte("\n"))
	n, sequenceErr := b.Bucket(history).NextSequence()
	entry := fmt.Appendf(nil, `{"Index":%d,"Time":%d,"Command":%s,"Payload":%q`, index, now, line, payload)
	if result != nil {
		entry = fmt.Appendf(entry, `,"Job":%s`, result)
	}
	return result, errors.Join(err, sequenceErr, b.Bucket(history).Put(key(n), append(entry, "}\n"...)))
}

// probe wraps the queue's service, and adds the HTTP routes that the tests use.
type probe struct {
	service
	leading  atomic.Value // the name of the running worker, or ""
	contexts sync.Map     // the context of every worker so far, by name, without its cancellation
}

func newProbe(s service) *probe {
	p := &probe{service: s}
	p.leading.Store("")
	http.HandleFunc("GET /worker", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, p.leading.Load()) })
	http.HandleFunc("GET /history", func(w http.ResponseWriter, req *http.Request) { respond(w, req, p.readHistory) })
	http.HandleFunc("POST /mark/{worker}", func(w http.ResponseWriter, req *http.Request) {
		respond(w, req, func(ctx context.Context) ([]byte, error) {
			if own, ok := p.contexts.Load(req.PathValue("worker")); ok && !req.URL.Query().Has("unfenced") {
				ctx = own.(context.Context)
			}
			err := p.mark(ctx, req.PathValue("worker"))
			if errors.Is(err, replica.ErrNotLeading) && errors.Is(err, replica.ErrNotApplied) {
				return []byte("refused"), nil
			}
			return []byte("applied"), err
		})
	})
	return p
}

// work runs the worker while this replica leads. Each period of leadership gets a new worker name.
func (p *probe) work(ctx context.Context, name string) {
	name += "-" + rand.Text()[:8]
	p.contexts.Store(name, context.WithoutCancel(ctx))
	for p.mark(ctx, name) != nil {
		if ctx.Err() != nil {
			return
		}
	}
	p.leading.Store(name)
	defer p.leading.Store("")
	p.service.work(ctx, name)
}

// mark proposes a command that changes only the history.
func (p *probe) mark(ctx context.Context, worker string) error {
	_, err := p.replica.Propose(ctx, command{"mark", job{Worker: worker}}.encode())
	return err
}

func (p *probe) readHistory(ctx context.Context) (lines []byte, err error) {
	readErr := p.replica.Read(ctx, func() {
		err = p.db.View(func(tx *bbolt.Tx) error {
			return tx.Bucket(history).ForEach(func(_, line []byte) error {
				lines = append(lines, line...)
				return nil
			})
		})
	})
	return lines, errors.Join(readErr, err)
}
