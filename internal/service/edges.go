package service

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"paxos/client"
	"paxos/gossip"
	"paxos/internal/base/tuning"
	"paxos/internal/frontend/consul"
	"paxos/internal/frontend/edge"
	"paxos/internal/frontend/etcd"
	"paxos/internal/frontend/rest"
	"paxos/internal/store"
	"paxos/paxos"
)

// edges are the front ends of a client service for programs written for etcd and Consul.
type edges struct {
	etcd, consul net.Listener // nil for none
	etcdURL      string
	status       atomic.Pointer[edge.Status]
	looking      sync.Mutex   // held while the next status is made
	leader       paxos.NodeID // by the last judgement; guarded by looking
	servers      []edge.Server
}

// listenForEdges opens the ports of the front ends. The node goes on without one that cannot be had, which a real etcd
// or Consul on this machine may have.
func (r *running) listenForEdges() {
	listen := func(api, address string) net.Listener {
		if address == "" {
			return nil
		}
		told := client.Listener{API: api, Address: address}
		l, err := net.Listen("tcp", address)
		if err != nil {
			told.Error = err.Error()
			r.log.Warnf("--%s-listen: this node continues without that API: %v", api, err)
		} else {
			told.Address = l.Addr().String()
			r.log.Infof("%s answers the API of %s on %s", r.settings.ID, api, told.Address)
		}
		r.parts.Listeners = append(r.parts.Listeners, told)
		return l
	}
	r.edges.etcd, r.edges.consul = listen("etcd", r.settings.EtcdListen), listen("consul", r.settings.ConsulListen)
	if l := r.edges.etcd; l != nil {
		r.edges.etcdURL = r.settings.EtcdURL(l.Addr().(*net.TCPAddr))
	}
}

// makeEdges makes a server for each listener, and gives what is to run beside the loop.
func (r *running) makeEdges(server *rest.Server) (run []func(context.Context), _ error) {
	if r.edges.etcd == nil && r.edges.consul == nil {
		return nil, nil
	}
	r.edges.status.Store(&edge.Status{})
	r.lookAtCluster(paxos.ClusterID{})
	parts := &edge.Parts{
		Settings:     r.settings,
		Store:        r.flat,
		Status:       r.edges.status.Load,
		Identity:     r.parts.Identity,
		RemoveMember: r.removeEtcdMember,
		Refuse:       func(q *http.Request) error { return r.parts.Guard.Refuse(q, false) },
		Requests:     r.parts.Measures.Requests,
		Metrics:      r.parts.Metrics,
		Log:          r.parts.Faults.Logger(),
	}
	serve := func(s edge.Server, l net.Listener) {
		r.edges.servers, run = append(r.edges.servers, s), append(run, func(context.Context) { s.Serve(l) })
	}
	if l := r.edges.etcd; l != nil {
		s, err := etcd.New(parts)
		if err != nil {
			return nil, fmt.Errorf("--etcd-listen: %w", err)
		}
		serve(s, l)
	}
	if l := r.edges.consul; l != nil {
		serve(consul.New(parts), l)
	}
	return append(run, r.followCluster, func(ctx context.Context) { r.followJudgement(ctx, server) }), nil
}

// judgeEvery is how often the front ends of a serving node get its judgement. Otherwise they get it at every tick.
const judgeEvery = 100 * time.Millisecond

// followJudgement keeps the leader in the status of the front ends.
func (r *running) followJudgement(ctx context.Context, server *rest.Server) {
	for pause := r.settings.Tick; store.Sleep(ctx, tuning.UntilNext(pause)); {
		leader := server.Judge(ctx).Leader
		if pause = judgeEvery; leader == "" {
			pause = r.settings.Tick
		}
		r.edges.looking.Lock()
		changed := leader != r.edges.leader
		r.edges.leader = leader
		r.edges.looking.Unlock()
		if changed {
			r.lookAtCluster(paxos.ClusterID{})
		}
	}
}

// followCluster keeps the status of the front ends, and tells others of them once the cluster's version allows that.
func (r *running) followCluster(ctx context.Context) {
	var cluster paxos.ClusterID
	ticker := time.NewTicker(firstVersionEvery)
	defer ticker.Stop()
	for soon := ticker.C; ; {
		changed := r.gossip.Changed()
		if soon != nil {
			found := make(chan paxos.ClusterID, 1)
			if r.parts.Loop.Inspect(ctx, func() { found <- r.role.Header().Cluster }) != nil {
				return
			}
			if cluster = <-found; !cluster.IsZero() && r.parts.Hub.Version() > paxos.FirstVersion {
				if soon = nil; r.gossip.SetEtcd(r.edges.etcdURL) != nil {
					r.log.Warnf("other etcd members will not list this node: "+
						"%q is too long for gossip", r.edges.etcdURL)
				}
			}
		}
		r.lookAtCluster(cluster)
		select {
		case <-changed:
		case <-soon:
		case <-ctx.Done():
			return
		}
	}
}

// removeEtcdMember returns when the status of the front ends lacks the member.
func (r *running) removeEtcdMember(id paxos.NodeID) {
	r.gossip.RemoveEtcdMember(id)
	r.lookAtCluster(paxos.ClusterID{})
}

// lookAtCluster renews the status of the front ends. With a zero cluster it keeps the one that is known.
func (r *running) lookAtCluster(cluster paxos.ClusterID) {
	r.edges.looking.Lock()
	defer r.edges.looking.Unlock()
	old := r.edges.status.Load()
	now := &edge.Status{Cluster: cmp.Or(cluster, old.Cluster), Ballot: max(r.gossip.Leader().Ballot.Number, old.Ballot)}
	if id := r.edges.leader; id != "" {
		now.Leader = append(r.book.Addresses(id), string(id))[0] // a leader behind a cut may have no known address
		now.Proposers = []string{now.Leader}
	}
	if r.edges.etcd != nil {
		now.Members = append(now.Members, edge.Member{ID: r.settings.ID, URL: r.edges.etcdURL})
	}
	for _, m := range r.gossip.EtcdMembers() {
		if m.ID != r.settings.ID {
			now.Members = append(now.Members, edge.Member(m))
		}
	}
	for _, m := range r.gossip.Members() {
		live := m.State == gossip.Alive || m.State == gossip.Suspect
		if live && m.Role == paxos.ProposerRole && m.ID != r.edges.leader {
			now.Proposers = append(now.Proposers, m.REST)
		}
	}
	slices.SortFunc(now.Members, func(a, b edge.Member) int { return strings.Compare(string(a.ID), string(b.ID)) })
	r.edges.status.Store(now)
}

// shutdown begins to stop all front ends, and gives what waits for them.
func (e *edges) shutdown(ctx context.Context) (wait func()) {
	var stopping sync.WaitGroup
	for _, s := range e.servers {
		stopping.Go(func() { s.Shutdown(ctx) })
	}
	return stopping.Wait
}

func (e *edges) close() {
	for _, l := range []net.Listener{e.etcd, e.consul} {
		if l != nil {
			_ = l.Close() // mostly its server has closed it
		}
	}
}
