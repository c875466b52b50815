package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"paxos/internal/base/sleep"
)

// kills is how often nodes are killed during a run.
const kills = 3

// load says how many objects of a resource there are, and how they are written.
type load struct {
	id       schema.GroupVersionResource
	manifest manifest
	writers  int
	objects  int           // per writer
	interval time.Duration // between two writes of a writer, after the fill
}

var loads = []load{
	{configMaps, configMap, 8, 625, time.Second},
	{widgets, widget, 2, 100, time.Second},
	{deployments, deployment, 1, 10, 4 * time.Second},
	// Pods have no writer: Kubernetes' controllers create them for the Deployments.
	{id: pods},
}

// resource is a load with its clients, and the writes, events and lists recorded for it.
type resource struct {
	load
	cached, direct dynamic.ResourceInterface
	writeLog       writeLog
	informers      []*informer
	listings       []listing
}

// apiServer is a kube-apiserver.
type apiServer struct {
	*dynamic.DynamicClient
	url  string
	http *http.Client
}

// soak is one long run under load, with two API servers. Writes go to the server "cached". The server "direct" has no
// watch cache, so it sends the store a Range for each page of a list, and a Watch for each watch.
type soak struct {
	dir            string
	length         time.Duration
	cached, direct apiServer
	resources      []*resource
	writers        []*writer
}

func connect(kubeconfig string) (apiServer, error) {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return apiServer{}, err
	}
	config.QPS = -1
	s := apiServer{url: config.Host}
	if s.http, err = rest.HTTPClientFor(config); err == nil {
		s.DynamicClient, err = dynamic.NewForConfigAndClient(config, s.http)
	}
	return s, err
}

func runSoak(ctx context.Context, dir string, length time.Duration) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s := &soak{dir: dir, length: length}
	for _, step := range []func(context.Context) error{s.prepare, s.fill, s.runLoad, s.judge} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// prepare makes the node and the custom resource, and starts the informers.
func (s *soak) prepare(ctx context.Context) error {
	var err error
	if s.cached, err = connect(filepath.Join(s.dir, "cached.kubeconfig")); err != nil {
		return err
	}
	if s.direct, err = connect(filepath.Join(s.dir, "direct.kubeconfig")); err != nil {
		return err
	}
	if err := errors.Join(createOnce(ctx, s.cached.Resource(nodes), nodeManifest),
		createOnce(ctx, s.cached.Resource(definitions), widgetDefinition)); err != nil {
		return err
	}
	for _, l := range loads {
		r := &resource{load: l}
		r.cached, r.direct = s.cached.Resource(l.id).Namespace(namespace), s.direct.Resource(l.id).Namespace(namespace)
		if err := r.startInformers(ctx); err != nil {
			return err
		}
		s.resources = append(s.resources, r)
		for i := range l.writers {
			w := &writer{resource: r, prefix: fmt.Sprintf("w%d-", i), revisions: map[string]int64{}}
			s.writers = append(s.writers, w)
		}
	}
	log.Printf("%d informers watch", 2*len(loads))
	return nil
}

// startInformers returns when an informer at each API server has made its first list.
func (r *resource) startInformers(ctx context.Context) error {
	for source, api := range map[string]dynamic.ResourceInterface{"watch cache": r.cached, "store": r.direct} {
		err := retry(ctx, func() error { _, err := api.List(ctx, metav1.ListOptions{}); return err })
		if err != nil {
			return err
		}
		i := startInformer(ctx, source, api)
		r.informers = append(r.informers, i)
		if err := retry(ctx, func() error {
			if len(i.history()) == 0 {
				return fmt.Errorf("the informer of %s on the %s does not start", r.id.Resource, source)
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// fill lets each writer create its objects.
func (s *soak) fill(ctx context.Context) error {
	begin := time.Now()
	group, ctx := errgroup.WithContext(ctx)
	total := 0
	for _, w := range s.writers {
		total += w.objects
		group.Go(func() (err error) {
			for err == nil && w.writeCount < w.objects {
				err = w.create(ctx)
			}
			w.writeCount += (10 - w.writeCount%10) % 10 // round up, so that step creates before it deletes
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	log.Printf("created %d objects in %.0f s", total, time.Since(begin).Seconds())
	return nil
}

// runLoad writes, lists and kills nodes for the length of the run. Requests in flight at the end may finish.
func (s *soak) runLoad(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	running, cancel := context.WithTimeout(ctx, s.length)
	defer cancel()
	every := func(interval time.Duration, do func(context.Context) error) {
		group.Go(func() (err error) {
			for err == nil && sleep.For(running, interval) {
				err = do(ctx)
			}
			return err
		})
	}
	for _, w := range s.writers {
		every(w.interval, w.step)
	}
	every(min(s.length/6, time.Minute), s.listAll)
	for i := range kills {
		group.Go(func() error {
			if !sleep.For(ctx, s.length*time.Duration(i+1)/(kills+1)) {
				return ctx.Err()
			}
			return s.kill(ctx, fmt.Sprintf("learner%d", 1+i%2))
		})
	}
	return group.Wait()
}

// kill ends the leading proposer and a learner at once, and starts them again after a while.
func (s *soak) kill(ctx context.Context, learner string) error {
	local := func(args ...string) ([]byte, error) {
		args = append(append([]string{"local"}, args...), "--data", filepath.Join(s.dir, "cluster"))
		return output(exec.CommandContext(ctx, filepath.Join(s.dir, "paxosctl"), args...))
	}
	table, err := local("kill", "leader", learner)
	if err != nil {
		return err
	}
	var names []string
	for _, row := range strings.Split(strings.TrimSpace(string(table)), "\n")[1:] {
		name, _, _ := strings.Cut(row, " ")
		names = append(names, name)
	}
	down := min(s.length/12, 75*time.Second) // in a long run, a list happens meanwhile
	log.Printf("killed %s; they start again in %s", strings.Join(names, " and "), down)
	sleep.For(ctx, down)
	_, err = local("start")
	return err
}

// listAll lists every resource in three ways. The list from the store is the last.
func (s *soak) listAll(ctx context.Context) error {
	for _, r := range s.resources {
		if err := errors.Join(
			r.list(ctx, "the watch cache as it is", r.cached, "0"),
			r.list(ctx, "a consistent list from the watch cache", r.cached, ""),
			r.list(ctx, "a list from the store", r.direct, ""),
		); err != nil {
			return fmt.Errorf("%s: %w", r.id.Resource, err)
		}
	}
	return nil
}

// list lists the resource, and records the result. The resourceVersion "0" accepts stale data, and "" asks for a
// consistent list.
func (r *resource) list(ctx context.Context, source string, api dynamic.ResourceInterface,
	resourceVersion string) error {
	var l listing
	var inconsistency error
	minRevision := r.writeLog.highestRevision()
	err := retry(ctx, func() (err error) {
		if l, inconsistency, err = listPages(ctx, api, resourceVersion); err != nil && ctx.Err() == nil {
			log.Printf("%s, %s, is tried again: %v", r.id.Resource, source, err)
		}
		return err
	})
	if err = errors.Join(err, inconsistency); err != nil {
		return fmt.Errorf("%s: %w", source, err)
	}
	if l.source = source; resourceVersion == "" {
		l.minRevision = minRevision
	}
	r.listings = append(r.listings, l)
	return nil
}
