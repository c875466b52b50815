package main

import (
	"context"
	"encoding/gob"
	"encoding/json"
	"fmt"
	"io"
	"net/netip"
	"strconv"
	"strings"

	"paxos/replica"
	"paxos/test/bench/wire"
)

// page is the command that all callers send: the name of the page whose visits are counted.
var page = []byte("home")

// counts is the state machine of examples/counter. The other libraries wrap it.
type counts map[string]int

func (c counts) Apply(page []byte) []byte {
	c[string(page)]++
	return strconv.AppendInt(nil, int64(c[string(page)]), 10)
}

func (c counts) Snapshot(w io.Writer) error { return gob.NewEncoder(w).Encode(c) }

func (c counts) Restore(r io.Reader) error {
	clear(c)
	return gob.NewDecoder(r).Decode(&c)
}

// paxosMember is a member on this project's package replica.
type paxosMember struct {
	*replica.Replica
	counts         counts
	name, proposer string
}

func openReplica(p memberConfig) (member, error) {
	m := &paxosMember{counts: counts{}}
	return m, m.start(p, func(c replica.Config) (*replica.Replica, error) { return replica.Open(c, m.counts) })
}

func (m *paxosMember) start(p memberConfig, open func(replica.Config) (*replica.Replica, error)) error {
	var list []string
	for i, address := range p.addresses {
		list = append(list, fmt.Sprintf("m%d=%s", i, address))
	}
	own, err := netip.ParseAddrPort(p.addresses[p.number])
	if err != nil {
		return err
	}
	// A machine's proposer listens 3000 ports below the member's address.
	m.name, m.proposer = fmt.Sprint("m", p.number), netip.AddrPortFrom(own.Addr(), own.Port()-3000).String()
	m.Replica, err = open(replica.Config{Name: m.name, Members: strings.Join(list, ","), Dir: p.dir, Insecure: true})
	if err == nil && p.number == 0 {
		err = m.Init(context.Background())
	}
	return err
}

func (m *paxosMember) increment(ctx context.Context) error {
	_, err := m.Propose(ctx, page)
	return err
}

func (m *paxosMember) count(ctx context.Context) (n int, err error) {
	err = m.Read(ctx, func() { n = m.counts[string(page)] })
	return n, err
}

func (m *paxosMember) isLeader(ctx context.Context) bool {
	var status struct{ Leader string }
	answer, err := wire.Get(ctx, m.proposer, "/leader")
	return err == nil && json.Unmarshal(answer.Body, &status) == nil && status.Leader == m.name+"-proposer"
}
