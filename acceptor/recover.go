package acceptor

import (
	"fmt"

	"paxos/paxos"
)

// Recovery rebuilds an acceptor from its journal, one record at a time. If Config.Shelf is set, older values stay on
// disk, so a Recovery needs no more memory than a running acceptor.
type Recovery struct {
	acceptor *Acceptor
	err      error
}

// NewRecovery starts the recovery of a disk with the given identity.
func NewRecovery(cfg Config, identity paxos.Identity) *Recovery {
	return &Recovery{acceptor: New(cfg, identity)}
}

// Take replays the next record, in the order of writing.
func (r *Recovery) Take(rec paxos.Record) {
	if r.err == nil {
		r.err = r.acceptor.Restore(rec)
	}
}

// Acceptor returns the recovered acceptor. The argument mute, if not empty, is the reason why the disk must not vote;
// damaged is true if that reason is damage. If there is such a reason, or the records contradict each other, the
// returned acceptor holds no records and does not vote.
func (r *Recovery) Acceptor(mute string, damaged bool) *Acceptor {
	cfg := r.acceptor.cfg
	cfg.Damaged = damaged
	if mute == "" && r.err != nil {
		cfg.Damaged = true
		mute = fmt.Sprintf("the journal contradicts itself: %v", r.err)
	}
	if mute == "" {
		return r.acceptor
	}
	cfg.Mute = mute
	return New(cfg, r.acceptor.identity)
}

// Recover runs a Recovery over a slice of records.
func Recover(cfg Config, identity paxos.Identity, records []paxos.Record) *Acceptor {
	r := NewRecovery(cfg, identity)
	for _, rec := range records {
		r.Take(rec)
	}
	return r.Acceptor(cfg.Mute, cfg.Damaged)
}
