package gossip

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"paxos/internal/base/network"
	"paxos/paxos"
)

const (
	quickRejoinInterval = time.Second            // between joins while a seed is unreachable, or no peer is live
	refreshInterval     = time.Second            // between calls of refreshStates
	publishInterval     = 500 * time.Millisecond // least time between updates of our metadata
	leaveTimeout        = time.Second            // for announcing the shutdown
)

// membership is the part of memberlist.Memberlist that Gossip uses. It is an interface to save build time: with the
// concrete type, every importer of this package would compile memberlist's btree again (see internal/base/trees).
type membership interface {
	Join(addresses []string) (int, error)
	Leave(timeout time.Duration) error
	NumMembers() int
	Ping(node string, address net.Addr) (time.Duration, error)
	Shutdown() error
	UpdateNode(timeout time.Duration) error
}

// Gossip is this node's gossip endpoint. It is safe for concurrent use. Only Join and Stop wait for the network.
type Gossip struct {
	options     Options
	address     string
	port        int // the bound port
	table       *processTable
	delegate    *delegate
	log         *asyncLog
	keys        *keyring // nil without encryption
	list        membership
	metaChanged chan struct{} // wakes publish; capacity 1

	seeds      seedList
	metCluster atomic.Bool   // caches hasMetCluster, once that is true
	seedsTried chan struct{} // closed when every seed has been tried once

	// joinMu keeps refreshStates from running during a joinOne.
	joinMu sync.RWMutex

	announcing chan struct{} // a lock (capacity 1) around updates of memberlist's copy of our metadata

	ctx     context.Context
	cancel  context.CancelFunc
	loops   sync.WaitGroup
	logDone chan struct{} // closed when the last log line is written
	once    sync.Once
	stopped chan struct{}
	stopErr error
}

// Start opens the sockets and joins the seeds in the background, retrying them forever. It returns
// an error if an option is invalid, the key file is unreadable or the address is in use.
func Start(o Options) (*Gossip, error) {
	g, err := start(o)
	if err != nil {
		return nil, fmt.Errorf("gossip: %w", err)
	}
	return g, nil
}

func start(o Options) (*Gossip, error) {
	if o.RejoinInterval == 0 {
		o.RejoinInterval = defaultRejoin
	}
	if o.Network == nil {
		o.Network = network.New(network.OS())
	}
	if err := o.check(); err != nil {
		return nil, err
	}
	config := o.memberlistConfig()
	g := &Gossip{
		options: o, log: newAsyncLog(o.Log), metaChanged: make(chan struct{}, 1), announcing: make(chan struct{}, 1),
		logDone: make(chan struct{}), stopped: make(chan struct{}), seedsTried: make(chan struct{}),
	}
	if o.KeyFile != "" {
		var err error
		if g.keys, err = openKeyring(o.KeyFile, config, g.log); err != nil {
			return nil, err
		}
	}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	if err := g.open(config); err != nil {
		g.cancel()
		return nil, err
	}
	go func() {
		defer close(g.logDone)
		g.log.run(g.stopped)
	}()
	g.Remember(o.Remembered)
	g.loops.Go(g.rejoin)
	g.loops.Go(g.publish)
	g.loops.Go(g.maintain)
	return g, nil
}

func (g *Gossip) open(config *memberlist.Config) error {
	sockets, err := listen(g.ctx, g.options, g.log)
	if err != nil {
		return err
	}
	g.port, g.address = sockets.port(), sockets.advertised.String()

	// memberlist refuses a known name at a new address until the old process has long been dead. So
	// every start gets a new name, and the metadata carries the node's id.
	var suffix [8]byte
	_, _ = rand.Read(suffix[:])
	config.Name = string(g.options.Node) + "/" + hex.EncodeToString(suffix[:])

	g.table = newProcessTable(config.Name, g.address, g.options.metadata(time.Now()))
	g.delegate = &delegate{table: g.table, log: g.log, refresh: make(chan struct{}, 1),
		rejoin: make(chan struct{}, 1)}
	config.Transport = sockets
	config.BindPort = g.port
	config.Logger = logger(g.log)
	config.Delegate, config.Events, config.Merge, config.Alive = g.delegate, g.delegate, g.delegate, g.delegate
	if g.list, err = memberlist.Create(config); err != nil {
		_ = sockets.Shutdown()
		return err
	}
	return nil
}

func logger(out *asyncLog) *log.Logger { return log.New(out, "", 0) }

// Address returns the advertised host:port. If Bind has port 0, it has the port that the system chose.
func (g *Gossip) Address() string { return g.address }

// SetLeader publishes the leader that this node knows of; the zero Hint means none. It never
// blocks: the latest hint is sent in the background, at most every half second. A hint with an
// invalid id is logged and dropped.
func (g *Gossip) SetLeader(h Hint) {
	if err := h.check(); err != nil {
		g.log.warnf("gossip: leader hint dropped: %v", err)
		return
	}
	if g.table.updateOwn(func(m *metadata) { m.Hint = h }) {
		wake(g.metaChanged)
	}
}

// SetEtcd publishes the URL of this node's etcd API.
func (g *Gossip) SetEtcd(url string) error {
	next := g.table.ownMetadata()
	next.Etcd = url
	if err := next.checkSize(); err != nil {
		return err
	}
	if g.table.updateOwn(func(m *metadata) { m.Etcd = url }) {
		wake(g.metaChanged)
	}
	return nil
}

// publish broadcasts changes of our metadata, at most once per publishInterval.
func (g *Gossip) publish() {
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-g.metaChanged:
		}
		if g.announce(); !g.sleep(publishInterval, nil) {
			return
		}
	}
}

// announce passes our metadata to memberlist if it has changed, and returns the cluster in that metadata.
func (g *Gossip) announce() paxos.Lineage {
	g.announcing <- struct{}{}
	defer func() { <-g.announcing }()
	own := g.table.ownMetadata()
	if own != *g.delegate.announced.Load() && g.ctx.Err() == nil {
		// UpdateNode queues the update at once. The timeout only bounds the wait for delivery,
		// which we do not need; 0 would wait forever.
		_ = g.list.UpdateNode(time.Millisecond)
	}
	return own.Lineage
}

// maintain periodically reloads the keys, refreshes the states and drops old entries.
func (g *Gossip) maintain() {
	// The timer fires at full seconds, when an idle node is awake for its other timers.
	untilDue := func() time.Duration { return time.Until(time.Now().Truncate(refreshInterval).Add(refreshInterval)) }
	tick := time.NewTimer(untilDue())
	defer tick.Stop()
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-g.delegate.refresh:
		case <-tick.C:
			tick.Reset(untilDue())
			if g.keys != nil {
				g.keys.reload()
			}
		}
		g.refreshStates()
		g.table.prune(time.Now())
		g.updateRoster(time.Now())
	}
}

// refreshStates finds out whether memberlist considers each process alive, suspect, dead or left. memberlist reveals
// that only during a join, so this node joins itself (see echo.go). It uses no network. If another join is running, it
// leaves the work to the next tick.
func (g *Gossip) refreshStates() {
	if !g.joinMu.TryLock() {
		return
	}
	defer g.joinMu.Unlock()
	g.delegate.refreshing.Store(true)
	defer g.delegate.refreshing.Store(false)
	_, _ = g.list.Join([]string{echoTarget}) // NotifyMerge rejects it with errEcho
}

// sleep waits for d or for wakeup, and reports whether gossip is still running.
func (g *Gossip) sleep(d time.Duration, wakeup <-chan struct{}) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-g.ctx.Done():
		return false
	case <-t.C:
	case <-wakeup:
	}
	return true
}

// Stop announces that this process is leaving, waits up to 1 s for the announcement to be sent, and
// closes the sockets. It returns an error if the announcement timed out. Repeated calls return the
// same result.
//
// If ctx ends first, Stop returns ctx's error and the shutdown continues in the background. After
// Stop, the other methods return the last known state.
func (g *Gossip) Stop(ctx context.Context) error {
	g.once.Do(func() { go g.stop() })
	select {
	case <-g.stopped:
		<-g.logDone
		return g.stopErr
	case <-ctx.Done():
		return fmt.Errorf("gossip: still stopping: %w", ctx.Err())
	}
}

func (g *Gossip) stop() {
	g.cancel()
	if err := g.list.Leave(leaveTimeout); err != nil {
		g.stopErr = fmt.Errorf("gossip: announce the shutdown: %w", err)
	}
	if err := g.list.Shutdown(); err != nil {
		g.stopErr = errors.Join(g.stopErr, fmt.Errorf("gossip: %w", err))
	}
	g.loops.Wait()
	close(g.stopped)
}
