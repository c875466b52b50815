package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"

	"paxos/bench/load"
	"paxos/bench/report"
	"paxos/bench/system"
)

// openPages is the number of open web pages in each variant of ours that has any.
var openPages = map[string]int{"paxos/1-page": 1, "paxos/20-pages": 20}

// pagePlans compare ours with itself while nobody looks.
func pagePlans() []plan {
	return []plan{
		{name: "page-1", what: "CPU per put at 512 clients with the web page open, against ours without",
			ours: "paxos/1-page http", peers: "paxos http", op: load.Put, users: 512, figure: report.CPU,
			atLeast: 1.05},
		{name: "page-20", what: "the same with 20 open pages", ours: "paxos/20-pages http", peers: "paxos http",
			op: load.Put, users: 512, figure: report.CPU},
	}
}

// whileWatched drives the load while the web page's feed is read, as open pages read it.
func (b *bench) whileWatched(ctx context.Context, sys system.System, r *report.Result) error {
	ours, ok := sys.(*system.Ours)
	if !ok {
		return fmt.Errorf("the web page: %w", system.ErrNot)
	}
	watching, stop := context.WithCancelCause(ctx)
	var pages sync.WaitGroup
	defer pages.Wait()
	defer stop(nil)
	for range openPages[r.System] {
		pages.Go(func() { stop(fmt.Errorf("the page's feed: %w", follow(watching, ours.FeedURL()))) })
	}
	return errors.Join(b.loaded(ctx, sys, r), context.Cause(watching))
}

// follow reads a stream, and returns why it ended.
func follow(ctx context.Context, url string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	_, err = io.Copy(io.Discard, response.Body)
	return errors.Join(fmt.Errorf("it ended after status %d", response.StatusCode), err)
}
