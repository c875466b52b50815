package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
)

const pageSize = 500

// versionOf returns an object's revision, and the stamp with which the test's writer has marked that write.
func versionOf(o *unstructured.Unstructured) version {
	return version{revision: revisionOf(o.GetResourceVersion()), stamp: o.GetAnnotations()["stamp"]}
}

// revisionOf returns 0 for a text that is not a number. No check accepts 0.
func revisionOf(resourceVersion string) int64 {
	n, _ := strconv.ParseInt(resourceVersion, 10, 64)
	return n
}

// informer is the store of a client-go reflector, which is the part of every Kubernetes informer that lists and
// watches. It records each list and each event.
type informer struct {
	source string
	mu     sync.Mutex
	runs   history
}

// startInformer lists and watches until ctx ends.
func startInformer(ctx context.Context, source string, api dynamic.ResourceInterface) *informer {
	i := &informer{source: source}
	calls := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			return api.List(ctx, o)
		},
		WatchFuncWithContext: api.Watch,
	}
	go cache.NewReflector(calls, &unstructured.Unstructured{}, i, 0).RunWithContext(ctx)
	return i
}

func (i *informer) Add(object any) error    { return i.record(object, false) }
func (i *informer) Update(object any) error { return i.record(object, false) }
func (i *informer) Delete(object any) error { return i.record(object, true) }
func (i *informer) Resync() error           { return nil }

func (i *informer) Replace(objects []any, resourceVersion string) error {
	l := listing{revision: revisionOf(resourceVersion), objects: state{}}
	for _, object := range objects {
		o := object.(*unstructured.Unstructured)
		l.objects[o.GetName()] = versionOf(o)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.runs = append(i.runs, watchRun{listing: l})
	return nil
}

func (i *informer) record(object any, deleted bool) error {
	o := object.(*unstructured.Unstructured)
	i.mu.Lock()
	defer i.mu.Unlock()
	r := &i.runs[len(i.runs)-1]
	r.events = append(r.events, change{name: o.GetName(), version: versionOf(o), deleted: deleted})
	return nil
}

func (i *informer) history() history {
	i.mu.Lock()
	defer i.mu.Unlock()
	return slices.Clone(i.runs)
}

// listPages lists all objects in pages, at a resourceVersion. It returns err if a request fails, and inconsistency if
// the pages disagree on the total number of objects.
func listPages(ctx context.Context, api dynamic.ResourceInterface, resourceVersion string) (l listing,
	inconsistency, err error) {
	l.objects = state{}
	options := metav1.ListOptions{Limit: pageSize, ResourceVersion: resourceVersion}
	var totals []int
	for items := 0; ; {
		page, err := api.List(ctx, options)
		if err != nil {
			return l, nil, err
		}
		for i := range page.Items {
			l.objects[page.Items[i].GetName()] = versionOf(&page.Items[i])
		}
		items += len(page.Items)
		if left := page.GetRemainingItemCount(); left != nil {
			totals = append(totals, items+int(*left))
		}
		if options.Continue, options.ResourceVersion = page.GetContinue(), ""; options.Continue != "" {
			continue
		}
		l.revision = revisionOf(page.GetResourceVersion())
		if totals = append(totals, items, len(l.objects)); slices.Min(totals) != slices.Max(totals) {
			inconsistency = fmt.Errorf("the pages at revision %d count different totals: %v", l.revision, totals)
		}
		return l, inconsistency, nil
	}
}
