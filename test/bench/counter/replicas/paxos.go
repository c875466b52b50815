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

// page is the command of all callers.
var page = []byte("home")

// counts is the machine of examples/counter. The other libraries wrap it.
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

type paxosMember struct {
	*replica.Replica
	counts         counts
	name, proposer string
}

func openReplica(p place) (member, error) {
	m := &paxosMember{counts: counts{}}
	return m, m.start(p, func(c replica.Config) (*replica.Replica, error) { return replica.Open(c, m.counts) })
}

func (m *paxosMember) start(p place, open func(replica.Config) (*replica.Replica, error)) error {
	var list []string
	for i, address := range p.addresses {
		list = append(list, fmt.Sprintf("m%d=%s", i, address))
	}
	own, err := netip.ParseAddrPort(p.addresses[p.number])
	if err != nil {
		return err
	}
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

func (m *paxosMember) leads(ctx context.Context) bool {
	var said struct{ Leader string }
	answer, err := wire.Get(ctx, m.proposer, "/leader")
	return err == nil && json.Unmarshal(answer.Body, &said) == nil && said.Leader == m.name+"-proposer"
}
