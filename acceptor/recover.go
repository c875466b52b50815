package acceptor

import (
	"fmt"

	"paxos/paxos"
)

// Recovery makes the acceptor that a disk remembers out of its records, which come
// one by one in the order of writing. With a shelf it holds no more of them in
// memory than an acceptor does.
type Recovery struct {
	acceptor *Acceptor
	wrong    error
}

// NewRecovery begins it with the disk's identity.
func NewRecovery(cfg Config, identity paxos.Identity) *Recovery {
	return &Recovery{acceptor: New(cfg, identity)}
}

// Take takes the next record.
func (r *Recovery) Take(rec paxos.Record) {
	if r.wrong == nil {
		r.wrong = r.acceptor.Restore(rec)
	}
}

// Acceptor gives the acceptor. One whose disk must not vote, for which mute is the
// reason, or whose records contradict each other, remembers none of them. Damaged says that the reason is
// damage.
func (r *Recovery) Acceptor(mute string, damaged bool) *Acceptor {
	cfg := r.acceptor.cfg
	cfg.Damaged = damaged
	if mute == "" && r.wrong != nil {
		cfg.Damaged = true
		mute = fmt.Sprintf("the journal contradicts itself: %v", r.wrong)
	}
	if mute == "" {
		return r.acceptor
	}
	cfg.Mute = mute
	return New(cfg, r.acceptor.identity)
}

// Recover is a Recovery of records that are all there.
func Recover(cfg Config, identity paxos.Identity, records []paxos.Record) *Acceptor {
	r := NewRecovery(cfg, identity)
	for _, rec := range records {
		r.Take(rec)
	}
	return r.Acceptor(cfg.Mute, cfg.Damaged)
}
