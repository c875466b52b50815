package kv

import (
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

// Check says what is wrong with a command, before it is proposed: a command
// that cannot be read must never reach the log, and one that makes no sense
// need not. What depends on the state, only Apply can tell.
func (l Limits) Check(c paxos.Command) error {
	_, err := l.Examine(c)
	return err
}

// Examine is Check, and tells from the same reading whether MayBundle holds.
func (l Limits) Examine(c paxos.Command) (bundles bool, err error) {
	if c.Sequence == 0 {
		return false, errors.New("a command's sequence begins at 1")
	}
	if !utf8.ValidString(c.Key) || len(c.Key) > paxos.MaxKeyBytes {
		return false, fmt.Errorf("an idempotency key is UTF-8 of at most %d bytes", paxos.MaxKeyBytes)
	}
	if HasUser(c.Body) && c.Session != 0 {
		_, c.Body = withoutUser(c.Body)
	}
	var room [1]plainPut // for most there is no need of more
	if p, _, ok := readPlain(c.Body, room[:0]); ok && c.Session != 0 && p.operations() <= l.orDefaults().Operations {
		return p.bundles(c.Key), l.orDefaults().plain(p.puts)
	}
	return false, l.checkOther(c)
}

// checkOther checks a command that is no plain put.
func (l Limits) checkOther(c paxos.Command) error {
	if isBundle(c.Body) && c.Session != 0 {
		if c.Key != "" {
			return errors.New("a bundle cannot have an idempotency key; each part has its own")
		}
		return l.orDefaults().checkBundle(c.Body)
	}
	l = l.orDefaults()
	if u, ok := readUpdate(c.Body); ok && c.Session != 0 && l.admits(&u) {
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

// SizeError says what is too large.
type SizeError = codec.SizeError

// Oversize returns a SizeError.
func Oversize(format string, args ...any) error { return codec.Oversize(format, args...) }

func tooManyOperations(most int) error {
	return Oversize("a transaction of more than %d operations and conditions", most)
}

func (l Limits) plain(puts []plainPut) error {
	for i := range puts {
		if err := errors.Join(l.writable(string(puts[i].key)), l.size(len(puts[i].value))); err != nil {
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

func (l Limits) check(o any) error {
	switch o := o.(type) {
	case appendValue:
		return l.value(string(o))
	case burnKey:
		if len(o) == 0 || len(o) > paxos.MaxKeyBytes {
			return fmt.Errorf("an idempotency key is UTF-8 of 1 to %d bytes", paxos.MaxKeyBytes)
		}
	case burn:
		if o.Sequence == 0 {
			return errors.New("a command's sequence begins at 1")
		}
	case Txn:
		if o.selects() {
			return errors.New("a range with a sort or a filter needs the etcd or Consul API")
		}
		if o.comparesDeletion() { // only a front end knows whether the cluster's version allows it
			return errors.New("only a restore may compare the deletion of a key")
		}
		left := l.Operations
		return l.txn(&o, &left)
	case Flat:
		l.ValueBytes = l.FlatValueBytes()
		left := l.Operations
		return l.txn(&o.Txn, &left)
	case Renew:
		if len(o.IDs) == 0 || len(o.IDs) > MaxRenewals {
			return fmt.Errorf("one command renews 1 to %d leases, not %d", MaxRenewals, len(o.IDs))
		}
	case Grant:
		return ttl(o.TTL)
	case Skip:
		return l.skip(o)
	case Acquire:
		if o.TTL != 0 || o.Lease == 0 { // 0: it counts on its lease
			if err := ttl(o.TTL); err != nil {
				return err
			}
		}
		return errors.Join(queueName(o.Name), l.value(o.Value))
	case userCommand:
		return errors.Join(o.check(), l.permission(o))
	case Release:
		return queueName(o.Name)
	case Proclaim:
		return errors.Join(queueName(o.Name), l.value(o.Value))
	}
	return nil
}

// FlatOperations is how many times Limits.Operations a Flat may have. One operation of Consul's becomes up to eleven.
const FlatOperations = 2

// FlatValueBytes bounds a value of a Flat. It is half as much again as ValueBytes, so that the default is etcd's.
func (l Limits) FlatValueBytes() int {
	n := l.orDefaults().ValueBytes
	return min(n+n/2, MaxValue)
}

// selects reports whether a transaction has a range with a Sort or a Filter.
func (t *Txn) selects() bool {
	has := func(o Op) bool { return o.Range != nil && o.Range.Selects() || o.Txn != nil && o.Txn.selects() }
	return slices.ContainsFunc(t.Then, has) || slices.ContainsFunc(t.Else, has)
}

func (t *Txn) comparesDeletion() bool {
	nested := func(o Op) bool { return o.Txn != nil && o.Txn.comparesDeletion() }
	return slices.ContainsFunc(t.If, func(c Compare) bool { return c.Target == TargetDeletion }) ||
		slices.ContainsFunc(t.Then, nested) || slices.ContainsFunc(t.Else, nested)
}

// permission checks the span of a permission.
func (l Limits) permission(c userCommand) error {
	if c, ok := c.(GrantPermission); ok {
		return l.span(c.Span)
	}
	return nil
}

func ttl(t paxos.LogTime) error {
	if t < MinTTL || t > MaxTTL {
		return fmt.Errorf("a lease's time to live is from %d to %d ms, not %d", MinTTL, MaxTTL, t)
	}
	return nil
}

func expiry(p *Put) error {
	switch {
	case p.TTL == 0:
		return nil
	case p.Lease != 0 || p.KeepLease:
		return errors.New("a put cannot have both a time to live and a lease")
	}
	return ttl(p.TTL)
}

// MaxNameBytes bounds the name of a lock or an election.
const MaxNameBytes = 512

func plainName(name string) bool {
	return name != "" && len(name) <= MaxNameBytes && utf8.ValidString(name) && !strings.Contains(name, "/")
}

func queueName(name string) error {
	if !plainName(name) {
		return fmt.Errorf("a lock's or election's name is UTF-8 of 1 to %d bytes without \"/\"", MaxNameBytes)
	}
	return nil
}

func (l Limits) key(key string) error {
	if key == "" {
		return errors.New("a key has at least one byte")
	}
	if len(key) > l.KeyBytes {
		return Oversize("a key of %d bytes, at most %d are allowed", len(key), l.KeyBytes)
	}
	return nil
}

// reserved are the prefixes of keys that only the store itself writes: the log of
// values, and the queues of locks and elections. Anybody may read, watch and
// delete them.
var reserved = []string{valuePrefix, lockPrefix, electionPrefix}

// Reserved reports whether only the store itself writes a key.
func Reserved(key string) bool {
	return slices.ContainsFunc(reserved, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

// writable is a key that a user may write.
func (l Limits) writable(key string) error {
	for _, prefix := range reserved {
		if strings.HasPrefix(key, prefix) {
			return fmt.Errorf("keys that begin with %q are reserved for the store", prefix)
		}
	}
	return l.key(key)
}

func (l Limits) value(value string) error { return l.size(len(value)) }

func (l Limits) size(value int) error {
	if value > l.ValueBytes {
		return Oversize("a value of %d bytes, at most %d are allowed", value, l.ValueBytes)
	}
	return nil
}

func (l Limits) span(s Span) error {
	if len(s.End) > l.KeyBytes {
		return Oversize("a range end of %d bytes, at most %d are allowed", len(s.End), l.KeyBytes)
	}
	return l.key(s.Key)
}

// txn takes the transaction's operations, conditions and fences out of what is
// left of those that are allowed.
func (l Limits) txn(t *Txn, left *int) error {
	if *left -= len(t.Fences) + len(t.If) + len(t.Then) + len(t.Else); *left < 0 {
		return tooManyOperations(l.Operations)
	}
	for _, f := range t.Fences {
		if err := queueName(f.Lock); err != nil {
			return err
		}
	}
	for i := range t.If {
		if err := errors.Join(l.span(t.If[i].Span), l.value(t.If[i].Value)); err != nil {
			return err
		}
	}
	for _, ops := range [][]Op{t.Then, t.Else} {
		for i := range ops {
			if err := l.op(&ops[i], left); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l Limits) op(o *Op, left *int) error {
	switch {
	case o.Put != nil:
		if o.Put.KeepValue && o.Put.Value != "" || o.Put.KeepLease && o.Put.Lease != 0 {
			return errors.New("a put cannot both keep and set its value or lease")
		}
		return errors.Join(l.writable(o.Put.Key), l.value(o.Put.Value), expiry(o.Put))
	case o.Delete != nil:
		return l.span(o.Delete.Span)
	case o.Range != nil:
		return l.span(o.Range.Span)
	case o.Increment != nil:
		return l.writable(o.Increment.Key)
	case o.Append != nil:
		if fault := itemFault(o.Append.Item); fault != "" {
			return errors.New(fault)
		}
		if most := l.ListBytes; most > 0 && (o.Append.Limit <= 0 || o.Append.Limit > most) {
			return Oversize("an append with a list limit of %d bytes; 1 to %d are allowed",
				o.Append.Limit, most)
		}
		return errors.Join(l.writable(o.Append.Key), l.value(o.Append.Item))
	}
	return l.txn(o.Txn, left)
}

// Frees reports whether a command only frees room, so that it is taken when
// the disks are almost full; false if it cannot be read.
func Frees(body []byte) bool {
	if _, body = withoutUser(body); isBundle(body) {
		return false
	}
	o, err := decode(body)
	if err != nil {
		return false
	}
	switch o := o.(type) {
	case Txn:
		return o.frees()
	case Flat:
		return o.frees()
	}
	return !stores(o)
}

func (t *Txn) frees() bool {
	for _, ops := range [][]Op{t.Then, t.Else} {
		for i := range ops {
			o := &ops[i]
			if o.Delete == nil && o.Range == nil && (o.Txn == nil || !o.Txn.frees()) {
				return false
			}
		}
	}
	return true
}
