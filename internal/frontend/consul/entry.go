package consul

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"

	fastjson "github.com/go-json-experiment/json/v1"

	"paxos/internal/kv"
)

// One key of Consul is up to three keys of the store:
//
//	key                        value   lease
//	kv.FlatKey(name)           Value   the holder's, if its Behavior is delete
//	its kv.Lasting annotation  extras  the holder's; when that ends, the state machine puts it again without one
//	its kv.Leased annotation   none    the holder's delay lease, which ends LockDelay after the other
//
// The holder is the Consul session that has locked the key, and the holder's Behavior says whether its keys are deleted
// when it ends. The second key exists only if the key has flags or was ever locked. The third is the guard, which
// implements Consul's lock delay: while it exists, no other session gets the lock.

// entry is a key as Consul shows it. It exists if CreateIndex is not 0.
type entry struct {
	LockIndex   uint64
	Key         string
	Flags       uint64
	Value       entryValue
	Session     string `json:",omitempty"`
	CreateIndex index
	ModifyIndex index
}

func (e *entry) exists() bool { return e.CreateIndex != 0 }

// index is a revision that JSON encodes as a number. A kv.Revision is encoded as a string.
type index uint64

// entryValue is a key's value, which may be any bytes.
type entryValue string

// MarshalJSON implements json.Marshaler. It returns base64, or null for an empty value.
func (v entryValue) MarshalJSON() ([]byte, error) {
	if v == "" {
		return []byte("null"), nil
	}
	return append(base64.StdEncoding.AppendEncode([]byte{'"'}, []byte(v)), '"'), nil
}

// extras are the fields of an entry that a key of the store lacks. Their JSON is stored, so it must stay compatible.
type extras struct {
	Flags     uint64 `json:"flags,omitempty"`
	LockIndex uint64 `json:"lockIndex,omitempty"`
	Session   string `json:"session,omitempty"` // valid only while the annotation has a lease
}

func (e *entry) extras() extras { return extras{e.Flags, e.LockIndex, e.Session} }

// FlagsAnnotation returns the key and the value that give a stored key its flags. It must be written after that key, or
// together with it.
func FlagsAnnotation(key string, flags uint64) (annotation, value string) {
	return kv.Lasting.Key(key), toJSON(extras{Flags: flags})
}

// CopyFlags returns the value of the annotation to, with its flags replaced by those of the annotation from. The lock
// in to is kept. An empty value stands for a key without an annotation.
func CopyFlags(to, from string) (value string, differs bool) {
	var target, source extras
	_, _ = json.Unmarshal([]byte(to), &target), json.Unmarshal([]byte(from), &source) // invalid JSON has no flags
	differs, target.Flags = target.Flags != source.Flags, source.Flags
	return toJSON(target), differs
}

func toJSON(v any) string {
	b, _ := json.Marshal(v) // callers pass only values that always encode
	return string(b)
}

// decodeAnnotation decodes an annotation's JSON. A list decodes one for each item, so it uses the faster library.
func decodeAnnotation(annotation *kv.KeyValue, into any) error {
	return fastjson.Unmarshal([]byte(annotation.Value), into)
}

// isCurrent reports whether a key exists, and an annotation belongs to it and not to a deleted key of the same name.
// The other APIs delete a key without deleting its annotation.
func isCurrent(key, annotation *kv.KeyValue) bool {
	return key.Create != 0 && annotation.Mod >= key.Create
}

// entryOf joins a key and its kv.Lasting annotation. Either is zero if it is missing.
func entryOf(name string, key, annotation *kv.KeyValue) (entry, error) {
	e := entry{Key: name, Value: entryValue(key.Value), CreateIndex: index(key.Create), ModifyIndex: index(key.Mod)}
	if !isCurrent(key, annotation) {
		return e, nil
	}
	var x extras
	if err := decodeAnnotation(annotation, &x); err != nil {
		return entry{}, fmt.Errorf("the flags and the lock of key %q cannot be read: %w", name, err)
	}
	e.Flags, e.LockIndex, e.ModifyIndex = x.Flags, x.LockIndex, index(max(key.Mod, annotation.Mod))
	if annotation.Lease != 0 {
		e.Session = x.Session
	}
	return e, nil
}

func keySpan(name string) kv.Span { return kv.Span{Key: kv.FlatKey(name)} }

func treeSpan(prefix string) kv.Span { return kv.FlatSpan(kv.Prefix(prefix)) }

func rangeOp(s kv.Span) kv.Op { return kv.Op{Range: &kv.Range{Span: s}} }

// entryRanges returns the reads of a span's keys and annotations. Pass their responses to entriesOf.
func entryRanges(keys kv.Span) []kv.Op { return []kv.Op{rangeOp(keys), rangeOp(kv.Lasting.Span(keys))} }

// entriesOf joins the keys of the first response with their annotations in the second.
func entriesOf(responses []kv.Response) (list []entry, err error) {
	keys, annotations := responses[0].KVs, make(map[string]*kv.KeyValue, len(responses[1].KVs))
	for i := range responses[1].KVs {
		_, subject, _ := kv.AnnotationOf(responses[1].KVs[i].Key)
		annotations[subject] = &responses[1].KVs[i]
	}
	var none kv.KeyValue
	list = make([]entry, len(keys))
	for i := range keys {
		a := cmp.Or(annotations[keys[i].Key], &none)
		if list[i], err = entryOf(kv.FlatName(keys[i].Key), &keys[i], a); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// onlyKey returns the key of a response, or zero if it has none.
func onlyKey(r kv.Response) kv.KeyValue {
	if len(r.KVs) == 0 {
		return kv.KeyValue{}
	}
	return r.KVs[0]
}
