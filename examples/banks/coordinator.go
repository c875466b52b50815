package main

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"strings"
	"time"

	"paxos/replica"
)

// These are the stages of a transfer, and the verbs of the commands that lead to them.
const (
	begin  = "begin"
	commit = "commit"
	abort  = "abort"
	end    = "end"
)

// ledger is the state machine: the stage of each transfer that has not ended. A command is a verb and a transfer.
type ledger map[string]string

// Apply returns the transfer's stage. The first decision is final, so a slow coordinator and its successor cannot give
// the banks different decisions.
func (l ledger) Apply(command []byte) []byte {
	switch verb, transfer, _ := strings.Cut(string(command), " "); {
	case verb == begin && l[transfer] == "", (verb == commit || verb == abort) && l[transfer] == begin:
		l[transfer] = verb
		return []byte(verb)
	case verb == end:
		delete(l, transfer)
		return nil
	default:
		return []byte(l[transfer])
	}
}

func (l ledger) Snapshot(w io.Writer) error { return json.NewEncoder(w).Encode(l) }

func (l ledger) Restore(r io.Reader) error {
	clear(l)
	return json.NewDecoder(r).Decode(&l)
}

// coordinator runs two-phase commit, and keeps all that it must remember in a replicated ledger.
type coordinator struct {
	*replica.Replica
	ledger   ledger
	from, to *bank
}

func (c *coordinator) record(ctx context.Context, verb, transfer string) (stage string, err error) {
	result, err := c.Propose(ctx, []byte(verb+" "+transfer))
	return string(result), err
}

// prepare is phase 1. It returns the decision that the banks' votes allow.
func (c *coordinator) prepare(ctx context.Context, transfer string, amount int) (decision string, err error) {
	if _, err = c.record(ctx, begin, transfer); err == nil && c.from.prepare(transfer, -amount) &&
		c.to.prepare(transfer, amount) {
		return commit, nil
	}
	return abort, err
}

// finish is phase 2. It proposes a decision, and tells the banks the decision in the ledger. That may be an earlier,
// different one.
func (c *coordinator) finish(ctx context.Context, transfer, proposed string) error {
	decision, err := c.record(ctx, proposed, transfer)
	if err != nil || decision == "" { // "": another coordinator has told both banks
		return err
	}
	c.from.finish(transfer, decision)
	c.to.finish(transfer, decision)
	_, err = c.record(ctx, end, transfer)
	return err
}

// orphanTimeout is how long other coordinators leave a transfer to the coordinator that began it. It affects only
// progress, not safety.
const orphanTimeout = 500 * time.Millisecond

// finishOrphans finishes the transfers that stay open for orphanTimeout, until ctx ends. It aborts a transfer that has
// no decision yet.
func (c *coordinator) finishOrphans(ctx context.Context) {
	var previouslyOpen, open ledger
	for tick := time.Tick(orphanTimeout); ctx.Err() == nil; previouslyOpen = open {
		if <-tick; c.Read(ctx, func() { open = maps.Clone(c.ledger) }) != nil {
			continue
		}
		for transfer := range open {
			if previouslyOpen[transfer] != "" {
				_ = c.finish(ctx, transfer, abort) // the next round tries again
			}
		}
	}
}
