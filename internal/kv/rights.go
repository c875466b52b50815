package kv

import (
	"cmp"
	"slices"
	"strings"
)

// rights holds the spans that a role may read and write. Each list is sorted, and its spans neither overlap nor touch.
type rights struct{ read, write []Span }

// rightsOf merges permissions.
func rightsOf(permissions []Permission) rights {
	return rights{mergeSpans(permissions, MayRead), mergeSpans(permissions, MayWrite)}
}

// mergeSpans returns the spans of the permissions that allow an access, sorted, and joined where they overlap or touch.
func mergeSpans(permissions []Permission, access Access) (list []Span) {
	for _, p := range permissions {
		if p.Access&access != 0 {
			if p.End == "" {
				p.End = p.Key + "\x00"
			}
			list = append(list, p.Span)
		}
	}
	slices.SortFunc(list, func(a, b Span) int { return strings.Compare(a.Key, b.Key) })
	out := list[:0]
	for _, s := range list {
		last := len(out) - 1
		switch {
		case last < 0 || out[last].End != "\x00" && s.Key > out[last].End:
			out = append(out, s)
		case !endsAtOrAfter(out[last].End, s.End):
			out[last].End = s.End
		}
	}
	return slices.Clip(out)
}

// endsAtOrAfter reports whether the end of one span is at or beyond the end of another. "\x00" is the end of all keys.
func endsAtOrAfter(end, other string) bool {
	return end == "\x00" || other != "\x00" && other <= end
}

// spanContaining returns the span in list that contains key.
func spanContaining(list []Span, key string) (s Span, found bool) {
	at, found := slices.BinarySearchFunc(list, key,
		func(span Span, key string) int { return cmp.Compare(span.Key, key) })
	if !found {
		at--
	}
	if at < 0 || list[at].endsBefore(key) {
		return Span{}, false
	}
	return list[at], true
}

// furthestEnd returns the furthest end among the spans of the caller's roles that allow an access to key.
func (c caller) furthestEnd(access Access, key string) (end string, found bool) {
	for _, r := range c.roles {
		list := r.read
		if access == MayWrite {
			list = r.write
		}
		if span, has := spanContaining(list, key); has && (!found || !endsAtOrAfter(end, span.End)) {
			end, found = span.End, true
		}
	}
	return end, found
}

// hasAccess reports whether the roles together allow an access to all keys of a span. An annotation (annotations.go)
// needs the rights to its subject, the key that it describes. There are two exceptions: an Owner annotation belongs to
// the user that it names, and a Public one to everybody. Both may be written only through the etcd and Consul front
// ends, for which c.flat is set.
func (c caller) hasAccess(access Access, s Span) bool {
	switch a, subjects, ok := subjectsOf(s); {
	case !ok:
	case a == Owner && c.ownersEnforced:
		return s.End == "" && strings.HasPrefix(subjects.Key, c.name+"/") && (access == MayRead || c.flat)
	case a != Public:
		s = subjects
	case access == MayRead || c.flat:
		return true
	}
	for at := s.Key; ; {
		end, found := c.furthestEnd(access, at)
		if !found || s.End == "" || endsAtOrAfter(end, s.End) {
			return found
		}
		at = end
	}
}

// mayWriteAny reports whether a role of the caller may write some key of a span.
func (c caller) mayWriteAny(s Span) bool {
	overlaps := func(right Span) bool { return s.has(right.Key) || right.has(s.Key) }
	for _, r := range c.roles {
		if slices.ContainsFunc(r.write, overlaps) {
			return true
		}
	}
	return false
}

// mayUseLease returns nil if the caller may renew or revoke a lease, or attach a key to it. That needs the right to
// write all of the lease's keys. It checks one key in each span of the caller's rights, and then skips to the end of
// that span, so a lease with many keys does not slow down its puts. It checks annotations one by one. A lease
// without keys is for its owner.
func (c caller) mayUseLease(v *View, id LeaseID) *Failure {
	c.flat = true // a lease is used through any API, though only front ends write its annotations
	for at := ""; id != 0 && at != "\x00"; {
		key, attached := v.firstAttached(id, at)
		if !attached && at == "" {
			return c.checkOwner(v.lease(id))
		} else if !attached {
			break
		}
		var allowed bool
		if _, _, is := AnnotationOf(key); is {
			at, allowed = key+"\x00", c.hasAccess(MayWrite, Span{Key: key})
		} else if at, allowed = c.furthestEnd(MayWrite, key); key < annotationPrefix &&
			endsAtOrAfter(at, annotationPrefix) {
			at = annotationPrefix // annotations have the rights of the keys that they describe
		}
		if !allowed { // the message must not reveal the key
			return failure(FailDenied, "user %q may not write all keys of lease %016x", c.name, uint64(id))
		}
	}
	return nil
}

// checkOwner returns a failure if a lease belongs to another user. l may be nil.
func (c caller) checkOwner(l *lease) *Failure {
	if l == nil || l.owner == nil || *l.owner == c.name {
		return nil
	}
	return failure(FailDenied, "lease %016x has no keys, and user %q did not grant it", uint64(l.id), c.name)
}

// checkAccess returns nil if the caller may access a span, and otherwise the failure. A caller whose roles are nil may
// do everything.
func (c caller) checkAccess(access Access, s Span) *Failure {
	if c.roles == nil || (access&MayRead == 0 || c.hasAccess(MayRead, s)) &&
		(access&MayWrite == 0 || c.hasAccess(MayWrite, s)) {
		return nil
	}
	if s == everything {
		return failure(FailDenied, "user %q may not %s all keys", c.name, access.verb())
	}
	what := "the key"
	if s.End != "" && s.End != s.Key+"\x00" {
		what = "all keys from"
	}
	return failure(FailDenied, "user %q may not %s %s %.100q", c.name, access.verb(), what, s.Key)
}

func (a Access) verb() string {
	if a == MayReadWrite {
		return "read and write"
	}
	return a.String()
}

// everything is the span of all keys.
var everything = Prefix("")
