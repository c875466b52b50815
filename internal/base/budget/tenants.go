package budget

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Turns divide the processors among the large reads that wait, but one reader alone can still keep a processor busy,
// and the small requests of other users then wait for the scheduler. So the large reads of a tenant, a user of a store
// with quotas, are paced: on average they get one part in tenantDivisor of the node's processor time.

const (
	tenantDivisor = 8
	// maxCredit is how long a tenant's unused share accumulates. It lets an occasional list run at full speed.
	maxCredit = 4 * time.Second
	// maxDebt bounds the wait after one read, so that the tenant's next read does not exceed the default timeout. The
	// rest of a larger debt is forgiven.
	maxDebt = 750 * time.Millisecond
	// sentBytesPerMicrosecond estimates the processor time for sending an answer, which happens after its turn.
	sentBytesPerMicrosecond = 400
	// TenantPageBytes limits a tenant's page of keys, so that encoding it takes only a few milliseconds at a time.
	TenantPageBytes = 1 << 20
)

// ErrTenantBusy is the ErrBusy of a read that has waited in vain for its tenant's share.
var ErrTenantBusy = fmt.Errorf("%w: this user's own large reads have used up its share", ErrBusy)

// tenantReads counts the large reads of tenants in this process.
var tenantReads atomic.Uint64

// TenantReads returns how many large reads of tenants this process has begun.
func TenantReads() uint64 { return tenantReads.Load() }

// tenantPacer holds the accounts of the tenants that have made large reads lately.
type tenantPacer struct {
	processors int

	mu     sync.Mutex
	byUser map[string]*tenantAccount
}

// tenantAccount is the processor time that one tenant has used.
type tenantAccount struct {
	permits *Account // one for each read that may run; a read keeps its permit until its cost is paid
	// paidUntil is the moment at which the tenant's share has paid for all its reads. tenantPacer.mu guards it.
	paidUntil time.Time
}

// accountOf returns a tenant's account. The caller must hold p.mu. Before it adds an account, it drops those that equal
// a new one, so deleted users leave nothing behind.
func (p *tenantPacer) accountOf(user string) *tenantAccount {
	if a := p.byUser[user]; a != nil {
		return a
	}
	for name, a := range p.byUser {
		if time.Since(a.paidUntil) > maxCredit && a.permits.Status().Held == 0 {
			delete(p.byUser, name)
		}
	}
	p.byUser[user] = &tenantAccount{permits: NewAccount(Sizes{Size: int64(max(1, p.processors/tenantDivisor))})}
	return p.byUser[user]
}

// charge records that a tenant has used a processor for a time, and is about to send bytes. It returns how long the
// tenant's share needs to pay for all its reads.
func (p *tenantPacer) charge(user string, worked time.Duration, sent int64) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	cost := worked + time.Duration(sent/sentBytesPerMicrosecond)*time.Microsecond
	a, now := p.accountOf(user), time.Now()
	debt := max(a.paidUntil.Sub(now), -maxCredit) + cost*tenantDivisor/time.Duration(p.processors)
	debt = min(debt, maxDebt)
	a.paidUntil = now.Add(debt)
	return debt
}

// newPermit returns a hold on a tenant's permits, which has reserved nothing yet.
func (p *tenantPacer) newPermit(user string) *Hold {
	p.mu.Lock()
	defer p.mu.Unlock()
	return &Hold{Account: p.accountOf(user).permits, Caller: user}
}

// SetTenant makes the ticket's large reads count against a tenant's share of the processors. "" stands for a caller
// who is not a tenant.
func (t *Ticket) SetTenant(user string) {
	if t != nil && t.derived != nil {
		t.tenant = user
	}
}

// workAsTenant is Work for a tenant. It first waits until the tenant's earlier reads are paid for. Further work on the
// same answer does not wait, because the request already holds that answer's memory.
func (t *Ticket) workAsTenant(ctx context.Context, isUrgent bool, work func() error) error {
	pacer := &t.derived.tenants
	var debt time.Duration
	if t.turn == nil {
		permit := pacer.newPermit(t.tenant)
		permit.Urgent = isUrgent
		if permit.Reserve(ctx, 1, t.remainingWait()) != nil {
			return ErrTenantBusy
		}
		defer func() { time.AfterFunc(debt, permit.Release) }()
	}
	tenantReads.Add(1)
	return t.workInTurn(ctx, func() error {
		begun := time.Now()
		t.answerSize = 0
		err := work()
		debt = pacer.charge(t.tenant, time.Since(begun), t.answerSize)
		return err
	})
}
