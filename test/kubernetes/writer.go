package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"paxos/internal/base/sleep"
)

// writeLog holds the acknowledged writes of one resource.
type writeLog struct {
	mu      sync.Mutex
	writes  []change
	highest int64 // the highest acknowledged revision
	repeats int   // retries of requests whose outcome was unknown
	slowest time.Duration
}

func (l *writeLog) record(c change, repeats int, took time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.writes = append(l.writes, c)
	l.highest, l.repeats, l.slowest = max(l.highest, c.revision), l.repeats+repeats, max(l.slowest, took)
}

func (l *writeLog) highestRevision() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.highest
}

// writer makes one write at a time, to objects that no other writer touches.
type writer struct {
	*resource
	prefix     string
	writeCount int      // writes so far
	names      []string // oldest first
	revisions  map[string]int64
}

// step makes the next write: of ten, one creates an object, one deletes the oldest, and eight update.
func (w *writer) step(ctx context.Context) error {
	switch w.writeCount % 10 {
	case 0:
		return w.create(ctx)
	case 5:
		return w.deleteOldest(ctx)
	}
	return w.update(ctx, w.names[rand.IntN(len(w.names))])
}

func (w *writer) create(ctx context.Context) error {
	name := w.prefix + strconv.Itoa(w.writeCount)
	w.names = append(w.names, name)
	return w.update(ctx, name)
}

// update creates or replaces an object, on the condition that it is unchanged since its last acknowledged write. So a
// conflict at the first attempt means that a write was lost or applied twice. At a later attempt it may mean that an
// earlier one succeeded; the annotation "stamp", which numbers the writes, shows whether it did.
func (w *writer) update(ctx context.Context, name string) error {
	o, stamp := decode(w.manifest(name, w.writeCount)), strconv.Itoa(w.writeCount)
	o.SetName(name)
	o.SetAnnotations(map[string]string{"stamp": stamp})
	revision, exists := w.revisions[name]
	if exists && w.id != deployments { // their controller writes them too
		o.SetResourceVersion(strconv.FormatInt(revision, 10))
	}
	return w.write(ctx, func(repeated bool) (change, error) {
		var err error
		var answer *unstructured.Unstructured
		if exists {
			answer, err = w.cached.Update(ctx, o, metav1.UpdateOptions{})
		} else {
			answer, err = w.cached.Create(ctx, o, metav1.CreateOptions{})
		}
		if repeated && isUnexpectedState(err) {
			refusal := err
			answer, err = w.direct.Get(ctx, name, metav1.GetOptions{})
			if err == nil && versionOf(answer).stamp != stamp {
				err = refusal
			}
		}
		if err != nil {
			return change{name: name}, err
		}
		w.revisions[name] = versionOf(answer).revision
		return change{name: name, version: version{revision: w.revisions[name], stamp: stamp}}, nil
	})
}

func (w *writer) deleteOldest(ctx context.Context) error {
	name := w.names[0]
	w.names = w.names[1:]
	return w.write(ctx, func(repeated bool) (change, error) {
		err := w.cached.Delete(ctx, name, metav1.DeleteOptions{})
		if repeated && apierrors.IsNotFound(err) {
			err = nil
		}
		return change{name: name, deleted: true}, err
	})
}

// write repeats a request until its outcome is known, and records it.
func (w *writer) write(ctx context.Context, request func(repeated bool) (change, error)) error {
	w.writeCount++
	for begin, repeats := time.Now(), 0; ; repeats++ {
		c, err := request(repeats > 0)
		if err == nil {
			w.writeLog.record(c, repeats, time.Since(begin))
			return nil
		}
		if isUnexpectedState(err) || time.Since(begin) > retryTimeout || !sleep.For(ctx, 250*time.Millisecond) {
			return fmt.Errorf("attempt %d to write %s of %s: %w", repeats+1, c.name, w.id.Resource, err)
		}
	}
}

// isUnexpectedState reports whether an error says that an object is not as its writer left it.
func isUnexpectedState(err error) bool {
	return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) || apierrors.IsNotFound(err)
}

// createOnce creates an object that the load needs and does not check.
func createOnce(ctx context.Context, api dynamic.ResourceInterface, text string) error {
	return retry(ctx, func() error {
		if _, err := api.Create(ctx, decode(text), metav1.CreateOptions{}); !apierrors.IsAlreadyExists(err) {
			return err
		}
		return nil
	})
}
