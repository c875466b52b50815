package main

import (
	"fmt"
	"sync"
)

// bank is a participant of two-phase commit, with one account. Once it has voted for a transfer, it must keep the
// account locked until a coordinator tells it the decision: the other bank may have committed, or aborted.
type bank struct {
	name string

	mu       sync.Mutex
	balance  int
	lockedBy string          // the transfer that the bank has voted for
	change   int             // what that transfer adds to the balance
	ended    map[string]bool // the finished transfers, so that a late prepare cannot lock the account again
}

func newBank(name string, balance int) *bank {
	return &bank{name: name, balance: balance, ended: map[string]bool{}}
}

// prepare returns the bank's vote.
func (b *bank) prepare(transfer string, change int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.lockedBy != "" || b.ended[transfer] || b.balance+change < 0 {
		return false
	}
	b.lockedBy, b.change = transfer, change
	return true
}

// finish carries out a decision. It is safe to call it again.
func (b *bank) finish(transfer, decision string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.ended[transfer] = true; b.lockedBy != transfer {
		return
	}
	if b.lockedBy = ""; decision == commit {
		b.balance += b.change
	}
}

func (b *bank) isLocked() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lockedBy != ""
}

func (b *bank) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.lockedBy != "" {
		return fmt.Sprintf("%s has %d and is locked", b.name, b.balance)
	}
	return fmt.Sprintf("%s has %d", b.name, b.balance)
}
