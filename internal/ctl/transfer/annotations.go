package transfer

import (
	"strings"

	"paxos/internal/kv"
	"paxos/internal/store/catalog"
)

// An annotation is a hidden key with data about another key, its subject. An annotation of the kind kv.Lasting, such as
// Consul's flags, is exported and imported with its subject: --prefix and --to-prefix apply to the subject's name.

// lastingPrefix begins the keys of kv.Lasting annotations. The subject follows it.
var lastingPrefix = kv.Lasting.Key("")

// cutPrefix removes prefix from a key, and reports whether the key has it. For a lasting annotation it removes prefix
// from the subject, and head is lastingPrefix; otherwise head is "". rest is the text after prefix.
func cutPrefix(key, prefix string) (head, rest string, has bool) {
	if isAnnotation(key) && !isAnnotation(prefix) {
		subject, isLasting := strings.CutPrefix(key, lastingPrefix)
		if !isLasting {
			return "", key, prefix == ""
		}
		head, key = lastingPrefix, subject
	}
	rest, has = strings.CutPrefix(key, prefix)
	return head, rest, has
}

func isAnnotation(key string) bool {
	_, _, ok := kv.AnnotationOf(key)
	return ok
}

// isCopiedDirectly reports whether an export of prefix copies a key as an ordinary key. That holds for every key that
// is not an annotation, and for all keys if prefix itself names annotations. Otherwise an annotation is copied only by
// an export of all keys, with three exceptions. A lasting annotation is copied with its subject. A leased annotation is
// not copied, because its Consul session would not exist. The catalog of services is not copied either, because its
// keys depend on each other.
func isCopiedDirectly(key string, leased bool, prefix string) bool {
	return !isAnnotation(key) || isAnnotation(prefix) ||
		prefix == "" && !leased && !strings.HasPrefix(key, lastingPrefix) && !catalog.HasKey(key)
}

// annotations maps subjects to their lasting annotations.
type annotations map[string]kv.KeyValue

func (list annotations) add(k kv.KeyValue) {
	if subject, ok := strings.CutPrefix(k.Key, lastingPrefix); ok {
		list[subject] = k
	}
}

// lookup returns a key's annotation. It ignores an annotation that is older than the key, because it belongs to a
// deleted key of the same name.
func (list annotations) lookup(key string, created kv.Revision) (a kv.KeyValue, has bool) {
	a, has = list[key]
	return a, has && a.Mod >= created
}
