package kv

import (
	"errors"
	"fmt"
	"iter"
	"slices"
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"

	"paxos/internal/base/codec"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// This file keeps the table of quotas. quota_charges.go enforces them, and usage.go counts what a prefix holds.

// Quota bounds the keys with a prefix. As a command, it adds or replaces the quota of that prefix. Only Root may send
// it. It needs paxos.QuotaVersion.
type Quota struct {
	Prefix string
	// Label stands for the quota where the prefix must not be shown. In a command, "" keeps the label, or lets the
	// store choose one.
	Label string
	Bytes int // of Usage.Bytes
	Keys  int // 0 is no bound
}

// RemoveQuota is the command that removes the quota of a prefix. The keys stay.
type RemoveQuota struct{ Prefix string }

// QuotaUsage is a quota, and what its prefix holds.
type QuotaUsage struct {
	Quota
	Usage Usage
}

// UsedRatio returns the used part of the bytes or of the keys, whichever is larger.
func (q *QuotaUsage) UsedRatio() float64 {
	ratio := float64(q.Usage.Bytes) / float64(q.Bytes)
	if q.Keys > 0 {
		ratio = max(ratio, float64(q.Usage.Keys)/float64(q.Keys))
	}
	return ratio
}

// The bounds of quotas.
const (
	MaxQuotas     = 4096
	MinQuotaBytes = 1 << 10
	MaxQuotaBytes = 1 << 50
	maxLabelBytes = 63
)

// quotaTable holds the quotas, sorted by prefix. No prefix begins with another, so a key has at most one quota.
type quotaTable struct {
	quotas     []Quota        // Views share the list, so it is never altered
	accounts   []quotaAccount // one for each quota; change them only through account
	isShared   bool           // a View may read accounts
	totalQuota int            // the sum of all Quota.Bytes
}

// quotaAccount is the part of a quota that writes change.
type quotaAccount struct {
	Usage
	// scheduledAt is the log time, in microseconds, at which the prefix would have added its history so far, had it
	// always written at the permitted rate.
	scheduledAt uint64
}

// account returns an account for changing it.
func (t *quotaTable) account(i int) *quotaAccount {
	if t.isShared {
		t.accounts, t.isShared = slices.Clone(t.accounts), false
	}
	return &t.accounts[i]
}

// quotasUpTo counts the quotas whose prefix sorts at or before key.
func (t *quotaTable) quotasUpTo(key string) int {
	return sort.Search(len(t.quotas), func(i int) bool { return t.quotas[i].Prefix > key })
}

// quotaOf returns the index of the quota that a key counts towards.
func (t *quotaTable) quotaOf(key string) (i int, found bool) {
	key, isCounted := countedAs(key)
	i = t.quotasUpTo(key) - 1
	return i, isCounted && i >= 0 && strings.HasPrefix(key, t.quotas[i].Prefix)
}

// HasQuotas reports whether any prefix has a quota.
func (t *quotaTable) HasQuotas() bool { return len(t.quotas) > 0 }

// Quotas yields all quotas, sorted by prefix. It visits no key.
func (t *quotaTable) Quotas() iter.Seq[QuotaUsage] {
	return func(yield func(QuotaUsage) bool) {
		for i := 0; i < len(t.quotas) && yield(QuotaUsage{t.quotas[i], t.accounts[i].Usage}); i++ {
		}
	}
}

// Quotas returns the quotas whose keys the user may read, and those that bind the user, who may write one of their
// keys. A refused write would show the same numbers.
func (u UserView) Quotas() []QuotaUsage {
	return slices.DeleteFunc(slices.Collect(u.view.Quotas()), func(q QuotaUsage) bool {
		return u.caller.checkAccess(MayRead, Prefix(q.Prefix)) != nil && !u.caller.mayWriteAny(Prefix(q.Prefix))
	})
}

// setQuota applies a Quota. A new quota visits all changes of its prefix once, to count them.
func (v *View) setQuota(q Quota) *Failure {
	if v.Version() < paxos.QuotaVersion {
		return failure(FailVersion, "quotas need cluster version %d", paxos.QuotaVersion)
	}
	if err := q.Check(); err != nil {
		return failure(FailQuotaConflict, "%v", err)
	}
	at := v.quotasUpTo(q.Prefix)
	exists := at > 0 && v.quotas[at-1].Prefix == q.Prefix
	if exists && q.Label == "" {
		q.Label = v.quotas[at-1].Label
	} else if q.Label == "" {
		q.Label = v.unusedLabel()
	}
	if fail := v.checkConflicts(q); fail != nil {
		return fail
	}
	quotas, accounts := slices.Clone(v.quotas), slices.Clone(v.accounts)
	switch {
	case exists:
		quotas[at-1], accounts[at-1].scheduledAt = q, 0
	case len(quotas) == MaxQuotas:
		return failure(FailQuotaConflict, "there are %d quotas, and no more are allowed", MaxQuotas)
	default:
		quotas = slices.Insert(quotas, at, q)
		accounts = slices.Insert(accounts, at, quotaAccount{Usage: v.totalUsage(q.Prefix)})
	}
	v.quotaTable = newQuotaTable(quotas, accounts)
	return nil
}

func newQuotaTable(quotas []Quota, accounts []quotaAccount) quotaTable {
	t := quotaTable{quotas: quotas, accounts: accounts}
	for i := range quotas {
		t.totalQuota += quotas[i].Bytes
	}
	return t
}

// checkConflicts returns a failure if the quota of another prefix overlaps q, or has its label.
func (t *quotaTable) checkConflicts(q Quota) *Failure {
	for _, other := range t.quotas {
		switch {
		case other.Prefix == q.Prefix:
		case strings.HasPrefix(other.Prefix, q.Prefix), strings.HasPrefix(q.Prefix, other.Prefix):
			return failure(FailQuotaConflict, "%.100q overlaps the quota of %.100q, and a key can have only one quota",
				q.Prefix, other.Prefix)
		case other.Label == q.Label:
			return failure(FailQuotaConflict, "the quota of %.100q has the label %s already", other.Prefix, q.Label)
		}
	}
	return nil
}

// unusedLabel returns the first of quota-1, quota-2 and so on that no quota has.
func (t *quotaTable) unusedLabel() string {
	used := map[string]bool{}
	for i := range t.quotas {
		used[t.quotas[i].Label] = true
	}
	for n := 1; ; n++ {
		if label := "quota-" + strconv.Itoa(n); !used[label] {
			return label
		}
	}
}

func (t *quotaTable) removeQuota(prefix string) *Failure {
	at := t.quotasUpTo(prefix) - 1
	if at < 0 || t.quotas[at].Prefix != prefix {
		return failure(FailNoQuota, "the prefix %.100q has no quota", prefix)
	}
	*t = newQuotaTable(slices.Delete(slices.Clone(t.quotas), at, at+1),
		slices.Delete(slices.Clone(t.accounts), at, at+1))
	return nil
}

// recountQuotas counts the usage of every quota anew. A state needs that if its keys did not come from commands.
func (s *store) recountQuotas() {
	quotas, accounts := s.quotas, slices.Clone(s.accounts)
	s.quotaTable = quotaTable{} // otherwise totalUsage would trust the accounts
	for i := range quotas {
		accounts[i].Usage = s.totalUsage(quotas[i].Prefix)
	}
	s.quotaTable = newQuotaTable(quotas, accounts)
}

// Check returns an error if a quota is invalid in any state.
func (q Quota) Check() error {
	isOther := func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("._-", r)
	}
	switch {
	case q.Prefix == "" || !utf8.ValidString(q.Prefix):
		return errors.New("a quota's prefix is UTF-8, and not empty")
	case q.Bytes < MinQuotaBytes || q.Bytes > MaxQuotaBytes:
		return fmt.Errorf("a quota is from 1 KiB to 1 PiB, not %d bytes", q.Bytes)
	case len(q.Label) > maxLabelBytes || strings.ContainsFunc(q.Label, isOther):
		return fmt.Errorf("a quota's label has at most %d ASCII letters, digits, dots, dashes and underscores",
			maxLabelBytes)
	}
	return nil
}

func (q Quota) append(b []byte) []byte {
	return codec.PutUint(codec.PutUint(codec.PutBytes(codec.PutBytes(b, q.Prefix), q.Label), q.Bytes), q.Keys)
}

func readQuota(r *codec.Reader) Quota {
	return Quota{r.String("prefix"), r.String("label"), r.Int("bytes"), r.Int("keys")}
}

// writeQuotas writes a snapshot's record for each quota.
func (t *quotaTable) writeQuotas(w *rsm.RecordWriter) {
	for i, q := range t.quotas {
		w.Write(codec.PutUint(q.append(w.Buffer()), t.accounts[i].scheduledAt))
	}
}

// readQuota reads a record of writeQuotas. It leaves the usage to recountQuotas.
func (v *loader) readQuota(r *codec.Reader) {
	q, scheduledAt := readQuota(r), r.Uint("time of the quota")
	if q.Check() != nil || q.Label == "" || v.quotasUpTo(q.Prefix) < len(v.quotas) || v.checkConflicts(q) != nil ||
		v.HasQuotas() && v.quotas[len(v.quotas)-1].Prefix == q.Prefix {
		r.Fail("quotas are invalid, or not in order")
		return
	}
	v.quotas, v.accounts = append(v.quotas, q), append(v.accounts, quotaAccount{scheduledAt: scheduledAt})
}
