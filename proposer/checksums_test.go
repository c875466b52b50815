package proposer_test

import (
	"testing"

	"paxos/paxos"
	"paxos/proposer"
)

// The leader sets Value.Checksums, which selects a cheaper digest, only for a body of 4 KiB or more, and only once the
// cluster's version allows it.
func TestChecksumsNeedALargeBodyAndTheirVersion(t *testing.T) {
	for _, c := range []struct {
		version paxos.Number
		bytes   int
		want    bool
	}{
		{paxos.ChecksumsVersion - 1, 4096, false},
		{paxos.ChecksumsVersion, 4095, false},
		{paxos.ChecksumsVersion, 4096, true},
	} {
		cfg := configOf("p1", 7)
		cfg.Version = func() paxos.Number { return c.version }
		f := &fixture{t: t, p: proposer.New(cfg)}
		f.elect()
		put := command(1)
		put.Body = make([]byte, c.bytes)
		f.deliver("c1", paxos.Propose{Attempt: 1, Commands: []paxos.Command{put}})
		f.flush()
		sent := f.proposals("a1")
		if len(sent) != 1 || sent[0].Value.Checksums != c.want || sent[0].Value.Author == 0 {
			t.Errorf("%+v: the leader proposes %v", c, sent)
		}
	}
}
