package kv

import "strings"

// Annotation is a kind of hidden key: a key that the clients of etcd and Consul do not see. A front end uses an
// annotation for data that the store has no field for, such as Consul's flags. An annotation describes another key, its
// subject, and needs the same rights as that key. The numbers are stored on disk: never reuse one.
type Annotation byte

// The kinds of annotations.
const (
	// A Lasting annotation outlives its lease. When the lease ends, the annotation is put again without a lease, if its
	// subject still exists.
	Lasting Annotation = 'a'
	// Catalog holds the registry of services. Its subjects need not exist as keys; they only decide who has access.
	Catalog Annotation = 'c'
	// A Leased annotation is deleted when its lease ends, like any key.
	Leased Annotation = 'l'
	// A Public annotation is an exception to the rule on rights: its subject is any text, not a key, and needs no
	// right. Every user may read such an annotation. Every user may also write it, but only in a Flat transaction (one
	// from the etcd or Consul front end). Consul's sessions are stored in this way.
	Public Annotation = 'p'
	// An Owner annotation names the owner of the lease that it is attached to: only that user and Root may use the
	// lease. OwnerKey returns the annotation's key. The kind has this meaning from cluster version paxos.OwnersVersion
	// on.
	Owner Annotation = 'o'
)

// OwnerKey returns the key that makes a user the owner of a lease. That user may put it in a Flat transaction.
func OwnerKey(user string, lease LeaseID) string { return Owner.Key(user + "/" + lease.String()) }

const annotationPrefix = "\x00\xff\x02"

// Key returns the key of a subject's annotation.
func (a Annotation) Key(subject string) string {
	return annotationPrefix + string([]byte{byte(a)}) + subject
}

// Span returns the span of the annotations of all subjects in a span.
func (a Annotation) Span(subjects Span) Span {
	switch subjects.End {
	case "":
		return Span{Key: a.Key(subjects.Key)}
	case "\x00":
		return Span{a.Key(subjects.Key), (a + 1).Key("")}
	}
	return Span{a.Key(subjects.Key), a.Key(subjects.End)}
}

// AnnotationOf is the inverse of Annotation.Key. ok is false if key is not an annotation.
func AnnotationOf(key string) (a Annotation, subject string, ok bool) {
	rest, ok := strings.CutPrefix(key, annotationPrefix)
	if !ok || rest == "" {
		return 0, "", false
	}
	return Annotation(rest[0]), rest[1:], true
}

// subjectsOf is the inverse of Annotation.Span.
func subjectsOf(s Span) (a Annotation, subjects Span, ok bool) {
	if a, subjects.Key, ok = AnnotationOf(s.Key); !ok || s.End == "" {
		return a, subjects, ok
	}
	if s.End == (a + 1).Key("") {
		return a, Span{subjects.Key, "\x00"}, true
	}
	last, end, ok := AnnotationOf(s.End)
	return a, Span{subjects.Key, end}, ok && last == a
}

// outlivesLease reports whether a key is kept when its lease ends. Only a Lasting annotation is, and not if its subject
// was deleted and created again since the annotation was written.
func (v *View) outlivesLease(leased *change) bool {
	a, subject, ok := AnnotationOf(leased.key())
	if !ok || a != Lasting {
		return false
	}
	c := v.get(subject)
	return c != nil && c.lease != leased.lease && c.create <= leased.mod
}
