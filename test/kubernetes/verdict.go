package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// firstCacheCheck is the time by which kube-apiserver has compared each watch cache with the store: it does so every
// 5 to 7.5 minutes, and has no flag for it.
const firstCacheCheck = 8 * time.Minute

// judge prints the figures of the run, and returns all violations.
func (s *soak) judge(ctx context.Context) error {
	errs := []error{retry(ctx, func() error { return s.checkPods(ctx) })}
	if err := s.listAll(ctx); err != nil {
		return errors.Join(append(errs, err)...)
	}
	for _, r := range s.resources {
		errs = append(errs, r.judge(ctx))
	}
	return errors.Join(append(errs, s.checkCompaction(ctx), s.checkMetrics(ctx))...)
}

// judge prints the resource's figures. It checks that the store holds exactly the acknowledged writes, and that each
// informer (a client that lists and then watches) saw them all, in order.
func (r *resource) judge(ctx context.Context) error {
	stored, l := r.listings[len(r.listings)-1].objects, &r.writeLog
	fmt.Printf("%s: %d in the store", r.id.Resource, len(stored))
	if r.writers > 0 {
		fmt.Printf(", %d writes acknowledged, %d requests repeated, the slowest write took %s",
			len(l.writes), l.repeats, l.slowest.Round(time.Millisecond))
	}
	fmt.Println()
	var errs []error
	if err := checkWritesAreStored(l.writes, stored); err != nil {
		errs = append(errs, fmt.Errorf("%s in the store, against the acknowledged writes: %w", r.id.Resource, err))
	}
	for _, i := range r.informers {
		var h history
		equal, events := 0, 0
		// The last events may still be on their way.
		if err := retry(ctx, func() (err error) {
			h = i.history()
			equal, err = h.checkListings(r.listings)
			return errors.Join(err, h.checkOrder(), h.checkWrites(l.writes), compareStates(stored, h.at(1<<62)))
		}); err != nil {
			errs = append(errs, fmt.Errorf("the informer of %s on the %s: %w", r.id.Resource, i.source, err))
		}
		for _, run := range h {
			events += len(run.events)
		}
		fmt.Printf("  informer on the %s: %d events, listed anew %d times, equal to %d of %d lists\n",
			i.source, events, len(h)-1, equal, len(r.listings))
	}
	return errors.Join(errs...)
}

// checkPods returns an error unless there are exactly the pods that the Deployments ask for, each bound to the node.
// That holds only if the caches of the controller manager and the scheduler are up to date.
func (s *soak) checkPods(ctx context.Context) error {
	owners, err := s.direct.Resource(deployments).Namespace(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	list, err := s.direct.Resource(pods).Namespace(namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	missing := map[string]int64{}
	for _, d := range owners.Items {
		missing[d.GetName()], _, _ = unstructured.NestedInt64(d.Object, "spec", "replicas")
		if seen, _, _ := unstructured.NestedInt64(d.Object, "status", "observedGeneration"); seen != d.GetGeneration() {
			return fmt.Errorf("the controller saw generation %d of %s, not %d", seen, d.GetName(), d.GetGeneration())
		}
	}
	for _, p := range list.Items {
		missing[p.GetLabels()["app"]]--
		if node, _, _ := unstructured.NestedString(p.Object, "spec", "nodeName"); node == "" {
			return fmt.Errorf("the pod %s is not scheduled", p.GetName())
		}
	}
	for name, n := range missing {
		if n != 0 {
			return fmt.Errorf("the Deployment %s lacks %d pods", name, n)
		}
	}
	fmt.Printf("controllers: %d Deployments have exactly their %d pods, all scheduled\n",
		len(owners.Items), len(list.Items))
	return nil
}

// checkCompaction returns an error unless the store refuses the revision of the first list. The run makes too few
// revisions for the store to compact by itself.
func (s *soak) checkCompaction(ctx context.Context) error {
	r := s.resources[0]
	first, last := strconv.FormatInt(r.listings[0].revision, 10), r.listings[len(r.listings)-1].revision
	return retry(ctx, func() error {
		_, err := r.direct.List(ctx, metav1.ListOptions{
			ResourceVersion: first, ResourceVersionMatch: metav1.ResourceVersionMatchExact, Limit: 1,
		})
		if !apierrors.IsResourceExpired(err) {
			return fmt.Errorf("revision %s is not compacted: a list at it gives the error %v", first, err)
		}
		fmt.Printf("compaction: revision %s is gone, the store is at %d\n", first, last)
		return nil
	})
}

// checkMetrics checks the results of the API server's own comparisons of its watch caches with the store.
func (s *soak) checkMetrics(ctx context.Context) error {
	metrics, err := s.cached.get(ctx, "/metrics")
	if err != nil {
		return err
	}
	const checks, reads = "apiserver_storage_consistency_checks_total", "apiserver_watch_cache_consistent_read_total"
	failed := sumMetric(metrics, checks, `status="failure"`)
	fmt.Printf("consistent lists: %.0f from the watch cache, %.0f fell back to the store\n",
		sumMetric(metrics, reads, `fallback="false"`, `success="true"`), sumMetric(metrics, reads, `fallback="true"`))
	fmt.Printf("kube-apiserver's consistency checks: %.0f passed, %.0f failed, %.0f without a result\n",
		sumMetric(metrics, checks, `status="success"`), failed, sumMetric(metrics, checks, `status="error"`))
	if failed > 0 {
		return errors.New("kube-apiserver found a watch cache that differs from the store")
	}
	if s.length < firstCacheCheck {
		fmt.Printf("  none is required of a run shorter than %s\n", firstCacheCheck)
		return nil
	}
	for _, r := range s.resources {
		if sumMetric(metrics, checks, `status="success"`, `resource="`+r.id.Resource+`"`) == 0 {
			return fmt.Errorf("no consistency check of %s passed", r.id.Resource)
		}
	}
	return nil
}

// sumMetric adds the samples of a metric that have all the labels.
func sumMetric(metrics, name string, labels ...string) (total float64) {
	for line := range strings.Lines(metrics) {
		sample, value, _ := strings.Cut(line, "} ")
		matches := strings.HasPrefix(sample, name+"{")
		for _, label := range labels {
			matches = matches && strings.Contains(sample, label)
		}
		if n, err := strconv.ParseFloat(strings.TrimSpace(value), 64); matches && err == nil {
			total += n
		}
	}
	return total
}

func (s apiServer) get(ctx context.Context, path string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url+path, nil)
	if err != nil {
		return "", err
	}
	response, err := s.http.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s\n%s", path, response.Status, body)
	}
	return string(body), err
}
