package transfer

import (
	"iter"
	"strings"

	"paxos/internal/ctl/keyfile"
	"paxos/internal/kv"
	"paxos/internal/store/catalog"
)

// An annotation of the kind kv.Lasting, such as Consul's flags, goes wherever its subject goes: --prefix selects it by
// the subject, and --to-prefix renames that.

// lastingPrefix begins the keys of kv.Lasting annotations, such as Consul's flags. --prefix and --to-prefix apply to an
// annotation's subject.
var lastingPrefix = kv.Lasting.Key("")

// cutPrefix splits a key, or the subject of a lasting annotation, into the parts before and after prefix.
func cutPrefix(key, prefix string) (head, rest string, has bool) {
	if isAnnotation(key) && !isAnnotation(prefix) {
		subject, lasts := strings.CutPrefix(key, lastingPrefix)
		if !lasts {
			return "", key, prefix == ""
		}
		head, key = lastingPrefix, subject
	}
	rest, has = strings.CutPrefix(key, prefix)
	return head, rest, has
}

func isAnnotation(key string) bool {
	_, _, is := kv.AnnotationOf(key)
	return is
}

// copiedAlone reports whether a key is copied like any other. A lasting annotation is copied with its subject. A leased
// annotation is never copied, because its session would not exist. Nor is the catalog of services, whose keys depend
// on each other.
func copiedAlone(key string, leased bool, prefix string) bool {
	return !isAnnotation(key) || isAnnotation(prefix) ||
		prefix == "" && !leased && !strings.HasPrefix(key, lastingPrefix) && !catalog.HasKey(key)
}

// annotations maps subjects to their lasting annotations.
type annotations map[string]kv.KeyValue

func (list annotations) add(k kv.KeyValue) {
	if subject, is := strings.CutPrefix(k.Key, lastingPrefix); is {
		list[subject] = k
	}
}

// of returns a key's annotation. It ignores one older than the key, which belongs to a deleted key of that name.
func (list annotations) of(key string, created kv.Revision) (a kv.KeyValue, has bool) {
	a, has = list[key]
	return a, has && a.Mod >= created
}

// annotationsLast moves annotations to the end, so that none is older than its subject.
func annotationsLast(entries iter.Seq2[keyfile.Entry, error]) iter.Seq2[keyfile.Entry, error] {
	return func(yield func(keyfile.Entry, error) bool) {
		var last []keyfile.Entry
		for e, err := range entries {
			if err == nil && isAnnotation(e.Key) {
				last = append(last, e)
			} else if !yield(e, err) {
				return
			}
		}
		for _, e := range last {
			if !yield(e, nil) {
				return
			}
		}
	}
}
