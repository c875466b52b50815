package backup

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"paxos/client"
	"paxos/client/api"
	"paxos/internal/base/exit"
	"paxos/internal/ctl/cli"
	"paxos/internal/disk/archive"
	"paxos/internal/disk/snapshot"
	"paxos/paxos"
)

// discoverEvery is the interval at which the learners' addresses are looked up again. The other two constants bound the
// timeout of readPage.
const (
	discoverEvery  = 10 * time.Second
	minPageTimeout = 2 * time.Second
	maxPageTimeout = time.Minute
)

// learnerPool implements archive.Cluster: it reads the log for the follower, the part of backup --follow that writes
// the archive, and reports the archive's progress to the learners. It asks the learners in turn, so that a learner that
// is cut off or behind delays the archive by only one poll.
type learnerPool struct {
	*followCmd
	cluster *cli.Cluster

	discovered time.Time // the last lookup of the learners; only Report reads it

	reading   chan struct{} // a lock, held during ReadLog
	nextIndex int
	truncated paxos.Slot // the last requested slot that a learner no longer had

	mu       sync.Mutex
	learners []string
	failed   sync.Map // errors by address; ReadLog skips these learners until they answer a report
}

func (f *followCmd) newPool(cluster *cli.Cluster) *learnerPool {
	return &learnerPool{followCmd: f, cluster: cluster, reading: make(chan struct{}, 1)}
}

func (p *learnerPool) discover(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*p.cluster.AnswerTimeout())
	defer cancel()
	p.discovered = time.Now()
	learners, err := p.AddressesOf(ctx, p.cluster, paxos.LearnerRole)
	if err == nil && len(learners) > 0 {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.learners = learners
	}
	return err
}

// addresses returns the learners' addresses, with the failed learners at the end.
func (p *learnerPool) addresses() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	working := slices.DeleteFunc(slices.Clone(p.learners), func(a string) bool { return p.failure(a) != nil })
	for _, address := range p.learners {
		if !slices.Contains(working, address) {
			working = append(working, address)
		}
	}
	return working
}

func (p *learnerPool) failure(address string) error {
	stored, _ := p.failed.Load(address)
	err, _ := stored.(error)
	return err
}

// ReadLog implements archive.Cluster. It returns the first usable page that a learner has from the slot from on. Once
// one learner has reported that slot as truncated, an empty page counts only if its learner is up to date: a learner
// that is behind would hide the truncation. If no learner has a usable page then, ReadLog returns archive.ErrTruncated.
func (p *learnerPool) ReadLog(ctx context.Context, from paxos.Slot) (client.LogPage, error) {
	p.reading <- struct{}{}
	defer func() { <-p.reading }()
	learners, last := p.addresses(), errNoLearner()
	for range learners {
		p.nextIndex++
		address := learners[p.nextIndex%len(learners)]
		if err := p.failure(address); err != nil {
			last = err
			continue
		}
		page, err := p.readPage(ctx, address, from)
		switch problem, _ := errors.AsType[*client.Problem](err); {
		case problem != nil && problem.Kind() == "truncated":
			p.truncated = from
		case err != nil:
			last = err
			p.failed.Store(address, err)
		case p.truncated != from || len(page.Entries) > 0 || page.IsLatest:
			return page, nil
		}
	}
	if p.truncated == from {
		return client.LogPage{}, archive.ErrTruncated
	}
	return client.LogPage{}, last
}

// readPage reads one page of the log. It adapts its timeout to the previous reads, because a page may be large and the
// link slow.
func (p *learnerPool) readPage(ctx context.Context, address string, from paxos.Slot) (client.LogPage, error) {
	ctx, cancel := context.WithTimeout(ctx, p.pageTimeout)
	defer cancel()
	begun := time.Now()
	page, err := p.cluster.Nodes.ReadLog(ctx, address, from)
	if err == nil || errors.Is(ctx.Err(), context.DeadlineExceeded) {
		p.pageTimeout = min(max(2*time.Since(begun), p.pageTimeout/2, minPageTimeout), maxPageTimeout)
	}
	if err == nil && page.Cluster.IsZero() {
		err = exit.Errorf(exit.Unavailable, "", "the learner at %s does not know its cluster yet", address)
	}
	return page, err
}

// WriteState implements archive.Cluster.
func (p *learnerPool) WriteState(ctx context.Context, begin func(snapshot.Header, int64) (io.Writer, error)) error {
	_, err := p.backUpFromAny(ctx, p.cluster, p.addresses(), destination{begin: begin, mayStall: isBucket(p.to)})
	if err != nil {
		return errors.New(cli.Sentence(placeError(err)))
	}
	return nil
}

// Report implements archive.Cluster. Any answer clears a learner's failure, even a refusal of the report.
func (p *learnerPool) Report(ctx context.Context, a api.Archive) {
	p.reported.Store(time.Now().UnixMilli())
	if time.Since(p.discovered) >= discoverEvery {
		_ = p.discover(ctx) // the learners may still answer while no client service does
	}
	ctx, cancel := context.WithTimeout(ctx, p.cluster.AnswerTimeout())
	defer cancel()
	var reporting sync.WaitGroup
	for _, address := range p.addresses() {
		reporting.Go(func() {
			err := p.cluster.Nodes.ReportArchive(ctx, address, a)
			if err == nil || errors.As(err, new(*client.Problem)) {
				p.failed.Delete(address)
			}
		})
	}
	reporting.Wait()
}
