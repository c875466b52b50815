package transfer

import (
	"iter"
	"strings"

	"paxos/internal/keyfile"
	"paxos/kv"
)

// An annotation of the kind kv.Lasting, such as Consul's flags, goes wherever its subject goes: --prefix selects it by
// the subject, and --to-prefix renames that.

// LastingPrefix begins the keys of these annotations.
var LastingPrefix = kv.Lasting.Key("")

// cutPrefix gives what follows a prefix in a key, or in the subject of a lasting annotation. Head is what comes before
// the prefix.
func cutPrefix(key, prefix string) (head, rest string, has bool) {
	if isAnnotation(key) && !isAnnotation(prefix) {
		subject, lasts := strings.CutPrefix(key, LastingPrefix)
		if !lasts {
			return "", key, prefix == ""
		}
		head, key = LastingPrefix, subject
	}
	rest, has = strings.CutPrefix(key, prefix)
	return head, rest, has
}

func isAnnotation(key string) bool {
	_, _, is := kv.AnnotationOf(key)
	return is
}

// copiedAlone reports whether a key that has a prefix is carried to another store as any key is. A lasting annotation
// goes with its subject instead. One with a lease does not go: it would tell of a session that is not there.
func copiedAlone(key string, leased bool, prefix string) bool {
	return !isAnnotation(key) || isAnnotation(prefix) ||
		prefix == "" && !leased && !strings.HasPrefix(key, LastingPrefix)
}

// annotations are lasting ones, by their subjects.
type annotations map[string]kv.KeyValue

func (list annotations) add(k kv.KeyValue) {
	if subject, is := strings.CutPrefix(k.Key, LastingPrefix); is {
		list[subject] = k
	}
}

// of gives the annotation of a key. One that is older than the key is of an earlier key of that name, which somebody
// deleted who knew nothing of annotations.
func (list annotations) of(key string, created kv.Revision) (a kv.KeyValue, has bool) {
	a, has = list[key]
	return a, has && a.Mod >= created
}

// annotationsLast gives the same entries, and the annotations after all others: none may be older than its subject.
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
