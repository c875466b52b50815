package kv

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// Check is Limits.Check with the default limits.
func Check(c paxos.Command) error { return Limits{}.Check(c) }

// Check validates a command before it is proposed. A command that cannot be decoded must never reach the log, and an
// invalid one would waste space there. Only Apply can detect failures that depend on the state.
func (l Limits) Check(c paxos.Command) error {
	_, err := l.Examine(c)
	return err
}

// Examine is like Check, and also reports whether the command satisfies MayBundle. It parses the body only once.
func (l Limits) Examine(c paxos.Command) (mayBundle bool, err error) {
	if c.Sequence == 0 {
		return false, errors.New("a command's sequence begins at 1")
	}
	if !utf8.ValidString(c.Key) || len(c.Key) > paxos.MaxKeyBytes {
		return false, fmt.Errorf("an idempotency key is UTF-8 of at most %d bytes", paxos.MaxKeyBytes)
	}
	if HasUser(c.Body) && c.Session != 0 {
		_, c.Body = withoutUser(c.Body)
	}
	var buffer [1]plainPut // most commands have a single put
	if p, _, ok := readPlain(c.Body, buffer[:0]); ok && c.Session != 0 && p.operations() <= l.orDefaults().Operations {
		return p.mayBundle(c.Key), l.orDefaults().checkPuts(p.puts)
	}
	return false, l.checkOther(c)
}

// checkOther checks a command that is anything but a simple list of puts (see plainTxn).
func (l Limits) checkOther(c paxos.Command) error {
	if isBundle(c.Body) && c.Session != 0 {
		if c.Key != "" {
			return errors.New("a bundle cannot have an idempotency key; each part has its own")
		}
		return l.orDefaults().checkBundle(c.Body)
	}
	l = l.orDefaults()
	if u, ok := readUpdate(c.Body); ok && c.Session != 0 && l.admitsUpdate(&u) {
		return nil
	}
	if len(c.Body) > 1 && c.Body[1] == opFlat {
		l.Operations *= FlatOperations
	}
	o, err := decodeWithin(c.Body, l.Operations)
	if err != nil {
		return err
	}
	if c.Session == 0 && !(&operation{other: o}).traits().Idempotent {
		return errors.New("a command without a session; only the learners' maintenance commands may have none")
	}
	switch o.(type) {
	case paxos.Configure, paxos.Hold:
		if c.Session != 0 {
			return errors.New("only learners change the members; ask one at POST /members")
		}
	case MoveValues:
		if c.Session != 0 {
			return errors.New("only learners move the values to disk; start them with --values disk")
		}
	case Limit:
		if c.Session != 0 {
			return errors.New("only learners state their limits; start them with --state-limit-bytes")
		}
	}
	return l.orDefaults().check(o)
}

// SizeError reports that a command exceeds a limit.
type SizeError = codec.SizeError

// Oversize returns a SizeError.
func Oversize(format string, args ...any) error { return codec.Oversize(format, args...) }

func tooManyOperations(limit int) error {
	return Oversize("a transaction of more than %d operations and conditions", limit)
}

func (l Limits) checkPuts(puts []plainPut) error {
	for i := range puts {
		if err := errors.Join(l.checkWritable(string(puts[i].key)), l.checkSize(len(puts[i].value))); err != nil {
			return err
		}
	}
	return nil
}

func (l Limits) orDefaults() Limits {
	if l.KeyBytes <= 0 {
		l.KeyBytes = 4 << 10
	}
	if l.ValueBytes <= 0 {
		l.ValueBytes = 1 << 20
	}
	if l.Operations <= 0 {
		l.Operations = 1024
	}
	l.ValueBytes = min(l.ValueBytes, MaxValue)
	return l
}

// check validates a decoded command against the limits.
func (l Limits) check(o any) error {
	switch o := o.(type) {
	case appendValue:
		return l.checkValue(string(o))
	case burnKey:
		if len(o) == 0 || len(o) > paxos.MaxKeyBytes {
			return fmt.Errorf("an idempotency key is UTF-8 of 1 to %d bytes", paxos.MaxKeyBytes)
		}
	case burn:
		if o.Sequence == 0 {
			return errors.New("a command's sequence begins at 1")
		}
	case Txn:
		if o.hasSortOrFilter() {
			return errors.New("a range with a sort or a filter needs the etcd or Consul API")
		}
		if o.comparesDeletion() { // only a front end knows whether the cluster's version allows it
			return errors.New("only a restore may compare the deletion of a key")
		}
		remaining := l.Operations
		return l.checkTxn(&o, &remaining)
	case Flat:
		l.ValueBytes = l.FlatValueBytes()
		remaining := l.Operations
		return l.checkTxn(&o.Txn, &remaining)
	case Renew:
		if len(o.IDs) == 0 || len(o.IDs) > MaxRenewals {
			return fmt.Errorf("one command renews 1 to %d leases, not %d", MaxRenewals, len(o.IDs))
		}
	case Grant:
		return checkTTL(o.TTL)
	case Skip:
		return l.checkSkip(o)
	case Quota:
		return cmp.Or(o.Check(), l.checkKey(o.Prefix))
	case RemoveQuota:
		return l.checkKey(o.Prefix)
	case Acquire:
		if o.TTL != 0 || o.Lease == 0 { // an Acquire with an existing lease needs no TTL
			if err := checkTTL(o.TTL); err != nil {
				return err
			}
		}
		return errors.Join(checkQueueName(o.Name), l.checkValue(o.Value))
	case userCommand:
		return errors.Join(o.check(), l.checkPermission(o))
	case Release:
		return checkQueueName(o.Name)
	case Proclaim:
		return errors.Join(checkQueueName(o.Name), l.checkValue(o.Value))
	}
	return nil
}

// FlatOperations is the factor by which a Flat (a transaction of the etcd or Consul front end) may exceed
// Limits.Operations. One Consul operation becomes up to eleven operations here.
const FlatOperations = 2

// FlatValueBytes bounds a value of a Flat. It is 1.5 times ValueBytes, so that the default equals etcd's.
func (l Limits) FlatValueBytes() int {
	n := l.orDefaults().ValueBytes
	return min(n+n/2, MaxValue)
}

// hasSortOrFilter reports whether a transaction has a range with a Sort or a Filter.
func (t *Txn) hasSortOrFilter() bool {
	has := func(o Op) bool { return o.Range != nil && o.Range.Selects() || o.Txn != nil && o.Txn.hasSortOrFilter() }
	return slices.ContainsFunc(t.Then, has) || slices.ContainsFunc(t.Else, has)
}

func (t *Txn) comparesDeletion() bool {
	nested := func(o Op) bool { return o.Txn != nil && o.Txn.comparesDeletion() }
	return slices.ContainsFunc(t.If, func(c Compare) bool { return c.Target == TargetDeletion }) ||
		slices.ContainsFunc(t.Then, nested) || slices.ContainsFunc(t.Else, nested)
}

// checkPermission checks the span of a GrantPermission.
func (l Limits) checkPermission(c userCommand) error {
	if c, ok := c.(GrantPermission); ok {
		return l.checkSpan(c.Span)
	}
	return nil
}

func checkTTL(t paxos.LogTime) error {
	if t < MinTTL || t > MaxTTL {
		return fmt.Errorf("a lease's time to live is from %d to %d ms, not %d", MinTTL, MaxTTL, t)
	}
	return nil
}

func checkExpiry(p *Put) error {
	switch {
	case p.TTL == 0:
		return nil
	case p.Lease != 0 || p.KeepLease:
		return errors.New("a put cannot have both a time to live and a lease")
	}
	return checkTTL(p.TTL)
}

// MaxNameBytes bounds the name of a lock or an election.
const MaxNameBytes = 512

func isQueueName(name string) bool {
	return name != "" && len(name) <= MaxNameBytes && utf8.ValidString(name) && !strings.Contains(name, "/")
}

func checkQueueName(name string) error {
	if !isQueueName(name) {
		return fmt.Errorf("a lock's or election's name is UTF-8 of 1 to %d bytes without \"/\"", MaxNameBytes)
	}
	return nil
}

func (l Limits) checkKey(key string) error {
	if key == "" {
		return errors.New("a key has at least one byte")
	}
	if len(key) > l.KeyBytes {
		return Oversize("a key of %d bytes, at most %d are allowed", len(key), l.KeyBytes)
	}
	return nil
}

// reserved lists the prefixes of the keys that only the store itself writes: the append-only log of values (values.go),
// and the queues of locks and elections. Users may still read, watch and delete these keys.
var reserved = []string{valuePrefix, lockPrefix, electionPrefix}

// Reserved reports whether only the store itself writes a key.
func Reserved(key string) bool {
	return slices.ContainsFunc(reserved, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// checkWritable returns an error if users may not write a key.
func (l Limits) checkWritable(key string) error {
	for _, prefix := range reserved {
		if strings.HasPrefix(key, prefix) {
			return fmt.Errorf("keys that begin with %q are reserved for the store", prefix)
		}
	}
	return l.checkKey(key)
}

func (l Limits) checkValue(value string) error { return l.checkSize(len(value)) }

func (l Limits) checkSize(value int) error {
	if value > l.ValueBytes {
		return Oversize("a value of %d bytes, at most %d are allowed", value, l.ValueBytes)
	}
	return nil
}

func (l Limits) checkSpan(s Span) error {
	if len(s.End) > l.KeyBytes {
		return Oversize("a range end of %d bytes, at most %d are allowed", len(s.End), l.KeyBytes)
	}
	return l.checkKey(s.Key)
}

// checkTxn checks a transaction. It subtracts its operations, conditions and fences (conditions on locks) from
// *remaining, which nested transactions share.
func (l Limits) checkTxn(t *Txn, remaining *int) error {
	if *remaining -= len(t.Fences) + len(t.If) + len(t.Then) + len(t.Else); *remaining < 0 {
		return tooManyOperations(l.Operations)
	}
	for _, f := range t.Fences {
		if err := checkQueueName(f.Lock); err != nil {
			return err
		}
	}
	for i := range t.If {
		if err := errors.Join(l.checkSpan(t.If[i].Span), l.checkValue(t.If[i].Value)); err != nil {
			return err
		}
	}
	for _, ops := range [][]Op{t.Then, t.Else} {
		for i := range ops {
			if err := l.checkOp(&ops[i], remaining); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l Limits) checkOp(o *Op, remaining *int) error {
	switch {
	case o.Put != nil:
		if o.Put.KeepValue && o.Put.Value != "" || o.Put.KeepLease && o.Put.Lease != 0 {
			return errors.New("a put cannot both keep and set its value or lease")
		}
		return errors.Join(l.checkWritable(o.Put.Key), l.checkValue(o.Put.Value), checkExpiry(o.Put))
	case o.Delete != nil && l.CheckDelete != nil:
		return cmp.Or(l.checkSpan(o.Delete.Span), l.CheckDelete(o.Delete.Span))
	case o.Delete != nil:
		return l.checkSpan(o.Delete.Span)
	case o.Range != nil:
		return l.checkSpan(o.Range.Span)
	case o.Increment != nil:
		return l.checkWritable(o.Increment.Key)
	case o.Append != nil:
		if reason := invalidItemReason(o.Append.Item); reason != "" {
			return errors.New(reason)
		}
		if limit := l.ListBytes; limit > 0 && (o.Append.Limit <= 0 || o.Append.Limit > limit) {
			return Oversize("an append with a list limit of %d bytes; 1 to %d are allowed",
				o.Append.Limit, limit)
		}
		return errors.Join(l.checkWritable(o.Append.Key), l.checkValue(o.Append.Item))
	}
	return l.checkTxn(o.Txn, remaining)
}

// AddsNoData reports whether a command stores no new data, so that it is accepted even when the disks are almost full.
// It returns false for a malformed command.
func AddsNoData(body []byte) bool {
	if _, body = withoutUser(body); isBundle(body) {
		return false
	}
	o, err := decode(body)
	if err != nil {
		return false
	}
	switch o := o.(type) {
	case Txn:
		return o.addsNoData()
	case Flat:
		return o.addsNoData()
	}
	return !storesData(o)
}

func (t *Txn) addsNoData() bool {
	for _, ops := range [][]Op{t.Then, t.Else} {
		for i := range ops {
			o := &ops[i]
			if o.Delete == nil && o.Range == nil && (o.Txn == nil || !o.Txn.addsNoData()) {
				return false
			}
		}
	}
	return true
}
