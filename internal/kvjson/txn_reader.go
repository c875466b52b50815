package kvjson

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"paxos/client/api"
	"paxos/internal/kv"
	"paxos/paxos"
)

// TxnReader validates a [api.Txn] and converts it to the state machine's form. Its errors name the
// invalid part.
type TxnReader struct {
	KeyBytes, ValueBytes int // size limits
	// Item encodes an appended item as JSON. If it is nil, appends are rejected.
	Item func(any) (string, error)
	// IsLocal marks input that is bound for a stream. It has not passed through JSON, which would omit an empty
	// ValueBase64, and a stream cannot carry a delete's All.
	IsLocal bool
}

var errNotUTF8 = errors.New("a lock's name or a value is not UTF-8")

// Txn converts a transaction.
func (r *TxnReader) Txn(in *api.Txn) (kv.Txn, error) { return r.txn(in, 1) }

func (r *TxnReader) txn(in *api.Txn, depth int) (t kv.Txn, err error) {
	if depth > kv.MaxDepth {
		return t, fmt.Errorf("transactions are nested more than %d deep", kv.MaxDepth)
	}
	for i, f := range in.Fences {
		switch {
		case f.Lock == "" || f.Token == 0:
			err = errors.New("lock and token are needed")
		case !utf8.ValidString(f.Lock):
			err = errNotUTF8
		case len(f.Lock) > kv.MaxNameBytes:
			err = kv.Oversize("a lock's name has at most %d bytes, and not %d", kv.MaxNameBytes, len(f.Lock))
		}
		if err != nil {
			return t, fmt.Errorf("fences[%d]: %w", i, err)
		}
		t.Fences = append(t.Fences, kv.Fence{Lock: f.Lock, Token: kv.Revision(f.Token)})
	}
	for i := range in.If {
		compare, err := r.condition(&in.If[i])
		if err != nil {
			return t, fmt.Errorf("if[%d]: %w", i, err)
		}
		t.If = append(t.If, compare)
	}
	if t.Then, err = r.operations("then", in.Then, depth); err != nil {
		return t, err
	}
	t.Else, err = r.operations("else", in.Else, depth)
	return t, err
}

func (r *TxnReader) operations(name string, list []api.Operation, depth int) (ops []kv.Op, err error) {
	for i := range list {
		op, err := r.operation(&list[i], depth)
		if err != nil {
			return nil, fmt.Errorf("%s[%d]: %w", name, i, err)
		}
		ops = append(ops, op)
	}
	return ops, nil
}

// Operation converts an operation.
func (r *TxnReader) Operation(o *api.Operation) (kv.Op, error) { return r.operation(o, 1) }

func (r *TxnReader) operation(o *api.Operation, depth int) (kv.Op, error) {
	given := 0
	for _, ok := range [...]bool{o.Put != nil, o.Delete != nil, o.Range != nil, o.Increment != nil, o.Append != nil,
		o.Txn != nil} {
		if ok {
			given++
		}
	}
	if given != 1 {
		return kv.Op{}, fmt.Errorf("exactly one of put, delete, range, increment, append and txn is needed, not %d",
			given)
	}
	switch {
	case o.Put != nil:
		put, err := r.put(o.Put)
		return kv.Op{Put: &put}, err
	case o.Delete != nil:
		del, err := r.Delete(o.Delete)
		return kv.Op{Delete: &del}, err
	case o.Range != nil:
		span, err := r.Span(o.Range.KeySpan)
		if err == nil && o.Range.Limit < 0 {
			err = fmt.Errorf("a limit of %d is negative", o.Range.Limit)
		}
		return kv.Op{Range: &kv.Range{Span: span, Limit: o.Range.Limit, Revision: kv.Revision(o.Range.Revision),
			KeysOnly: o.Range.KeysOnly, CountOnly: o.Range.CountOnly}}, err
	case o.Increment != nil:
		key, err := r.key(o.Increment.Key, o.Increment.KeyBase64)
		return kv.Op{Increment: &kv.Increment{Key: key, By: o.Increment.By}}, err
	case o.Append != nil && r.Item == nil:
		return kv.Op{}, errors.New("append: not supported by this TxnReader, because its Item function is not set")
	case o.Append != nil:
		item, err := r.Item(o.Append.Item)
		key, keyErr := r.key(o.Append.Key, o.Append.KeyBase64)
		return kv.Op{Append: &kv.ListAppend{Key: key, Item: item, Limit: r.ValueBytes}}, errors.Join(err, keyErr)
	}
	t, err := r.txn(o.Txn, depth+1)
	return kv.Op{Txn: &t}, err
}

func (r *TxnReader) key(text string, binary api.Bytes) (string, error) {
	key, err := api.ReadKey("key", text, binary)
	switch {
	case err != nil:
		return "", err
	case key == "":
		return "", api.ErrNoKey
	}
	return key, r.CheckKey(key)
}

// CheckKey returns an error if key is too long.
func (r *TxnReader) CheckKey(key string) error {
	if len(key) > r.KeyBytes {
		return kv.Oversize("the key has %d bytes, at most %d are allowed", len(key), r.KeyBytes)
	}
	return nil
}

// Span converts a span. Its end may exceed KeyBytes by a trailing zero byte, so that the span can
// include a key of the maximum length.
func (r *TxnReader) Span(in api.KeySpan) (kv.Span, error) {
	key, keyErr := api.ReadKey("key", in.Key, in.KeyBase64)
	end, endErr := api.ReadKey("end", in.End, in.EndBase64)
	err := errors.Join(keyErr, endErr, r.CheckKey(key), r.CheckKey(strings.TrimSuffix(end, "\x00")))
	if err != nil {
		return kv.Span{}, err
	}
	switch {
	case in.Prefix && end != "":
		return kv.Span{}, errors.New("prefix and end exclude each other")
	case in.Prefix:
		return kv.Prefix(key), nil
	case end != "":
		return kv.Span{Key: cmp.Or(key, "\x00"), End: end}, nil
	case key == "":
		return kv.Span{}, api.ErrNoKey
	}
	return kv.Span{Key: key}, nil
}

func (r *TxnReader) put(in *api.PutOp) (kv.Put, error) {
	put := kv.Put{KeepValue: in.KeepValue, KeepLease: in.KeepLease, Prev: in.Prev}
	if in.Lease != nil {
		put.Lease = *in.Lease
	}
	value, given, err := r.value(in.Value, in.ValueBase64)
	put.Value = value
	switch {
	case err != nil:
	case given == in.KeepValue:
		err = errors.New("put: exactly one of value, value_base64 and keep_value is needed")
	case put.KeepLease && in.Lease != nil:
		err = errors.New("put: lease and keep_lease exclude each other")
	default:
		put.Key, err = r.key(in.Key, in.KeyBase64)
	}
	return put, err
}

// value returns whichever of text and bytes is set; given is false if neither is.
func (r *TxnReader) value(text *string, bytes []byte) (value string, given bool, err error) {
	if r.IsLocal && len(bytes) == 0 {
		bytes = nil
	}
	switch {
	case text != nil && bytes != nil:
		return "", false, errors.New("value and value_base64 exclude each other")
	case text != nil && !utf8.ValidString(*text):
		return "", false, errNotUTF8
	case text != nil:
		value, given = *text, true
	case bytes != nil:
		value, given = string(bytes), true
	}
	if len(value) > r.ValueBytes {
		return "", false, kv.Oversize("the value has %d bytes, at most %d are allowed", len(value), r.ValueBytes)
	}
	return value, given, nil
}

var relations = map[string]kv.Relation{"": kv.Equal, "=": kv.Equal, "!=": kv.NotEqual, "<": kv.Less, ">": kv.Greater}

func (r *TxnReader) condition(in *api.Condition) (kv.Compare, error) {
	span, err := r.Span(in.KeySpan)
	if err != nil {
		return kv.Compare{}, err
	}
	relation, ok := relations[in.Is]
	if !ok {
		return kv.Compare{}, fmt.Errorf("is: %.20q is not one of =, !=, <, >", in.Is)
	}
	compare := kv.Compare{Span: span, Relation: relation, Target: kv.TargetValue}
	value, given, err := r.value(in.Value, in.ValueBase64)
	if err != nil {
		return kv.Compare{}, err
	}
	compare.Value = value
	count := 0
	if given {
		count++
	}
	number := func(target kv.Target, n *paxos.Number) {
		if n != nil {
			compare.Target, compare.Number, count = target, uint64(*n), count+1
		}
	}
	number(kv.TargetVersion, in.Version)
	number(kv.TargetCreate, in.Create)
	number(kv.TargetMod, in.Mod)
	if in.Lease != nil {
		number(kv.TargetLease, (*paxos.Number)(in.Lease))
	}
	if count != 1 {
		return kv.Compare{}, errors.New("exactly one of value, value_base64, version, create_revision, mod_revision " +
			"and lease is needed")
	}
	return compare, nil
}
