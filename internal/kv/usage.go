package kv

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// Usage is what some keys hold.
type Usage struct {
	Keys    int
	Bytes   int // of the present keys: their names, their values, and KeyOverhead for each
	History int // the same for their earlier values and their deletions, until these are compacted
}

// KeyOverhead is how many bytes a key counts in a Usage beside its name and value. That covers the memory which the
// store needs for it. Changing the number needs a new cluster version.
const KeyOverhead = 320

func (u *Usage) add(other Usage) {
	*u = Usage{u.Keys + other.Keys, u.Bytes + other.Bytes, u.History + other.History}
}

// countedAnnotations are the kinds of annotations that count as part of their subject. The other kinds have no key as
// their subject.
var countedAnnotations = [...]Annotation{Lasting, Catalog, Leased}

// countedAs returns the key under which a key is counted: the key itself, or the subject of an annotation.
func countedAs(key string) (subject string, isCounted bool) {
	if a, subject, is := AnnotationOf(key); is {
		return subject, slices.Contains(countedAnnotations[:], a)
	}
	return key, true
}

func countedBytes(c *change) int { return c.Len() + KeyOverhead }

// countedKeys returns 1 for a key, and 0 for an annotation.
func countedKeys(c *change) int {
	if isAnnotation(c.key()) {
		return 0
	}
	return 1
}

// NamedUsage is the usage of one name below a prefix. A name is a key, or a folder: a longer prefix that ends with "/".
type NamedUsage struct {
	Name string
	Usage
}

// UsageReport divides the usage of a prefix by names.
type UsageReport struct {
	Total   Usage
	Names   int          // how many there are
	Largest []NamedUsage // by bytes and history together, the largest first
}

// Usage returns the usage of a prefix, with at most limit names. It reads no value. Its time grows with the changes
// below the prefix, apart from those of a quota that lies within one folder.
func (u UserView) Usage(prefix string, limit int) (report UsageReport, _ *Failure) {
	if fail := u.caller.checkAccess(MayRead, Prefix(prefix)); fail != nil {
		return report, fail
	}
	keepLargest := func() {
		slices.SortFunc(report.Largest, func(a, b NamedUsage) int {
			return cmp.Or(cmp.Compare(b.Bytes+b.History, a.Bytes+a.History), strings.Compare(a.Name, b.Name))
		})
		report.Largest = report.Largest[:min(limit, len(report.Largest))]
	}
	for name, part := range u.view.usageParts(prefix) {
		if n := len(report.Largest); n == 0 || report.Largest[n-1].Name != name {
			if n > 2*limit {
				keepLargest()
			}
			report.Names++
			report.Largest = append(report.Largest, NamedUsage{Name: name})
		}
		report.Largest[len(report.Largest)-1].add(part)
		report.Total.add(part)
	}
	keepLargest()
	return report, nil
}

func (s *store) totalUsage(prefix string) (total Usage) {
	for _, part := range s.usageParts(prefix) {
		total.add(part)
	}
	return total
}

// nameBelow returns the name that a key has below a prefix. A slash right after the prefix does not end a folder, so
// the key /a/b is in the folder /a/ of the empty prefix.
func nameBelow(prefix, key string) (name string, isFolder bool) {
	from := min(len(prefix)+1, len(key))
	if slash := strings.IndexByte(key[from:], '/'); slash >= 0 {
		return key[:from+slash+1], true
	}
	return key, false
}

// usageParts yields the usage of a prefix in parts, each with its name, in the order of the keys. A part is one chain
// of versions, or a whole quota.
func (s *store) usageParts(prefix string) iter.Seq2[string, Usage] {
	return func(yield func(string, Usage) bool) {
		// The keys and each kind of their annotations lie in areas of their own, so the walk merges these.
		areas := []area{{"", newChainCursor(s)}}
		for _, kind := range countedAnnotations {
			areas = append(areas, area{kind.Key(""), newChainCursor(s)})
		}
		seek := func(subject string) {
			for _, a := range areas {
				a.seek(a.prefix + subject)
			}
		}
		for seek(prefix); ; {
			areas = slices.DeleteFunc(areas, func(a area) bool { return !a.isBelow(prefix) })
			if len(areas) == 0 {
				return
			}
			first := slices.MinFunc(areas, func(a, b area) int { return strings.Compare(a.subject(), b.subject()) })
			name, isFolder := nameBelow(prefix, first.subject())
			var part Usage
			if i, found := s.quotaOf(first.last.key()); found && isFolder && len(s.quotas[i].Prefix) >= len(name) {
				part = s.accounts[i].Usage
				seek(Prefix(s.quotas[i].Prefix).End)
			} else {
				part = s.usageOfChain(first.last)
				first.next()
			}
			if !yield(name, part) {
				return
			}
		}
	}
}

// area walks the keys, or their annotations of one kind. prefix is what precedes a subject in the area's keys.
type area struct {
	prefix string
	*chainCursor
}

func (a area) subject() string { return a.last.key()[len(a.prefix):] }

// isBelow reports whether the cursor's subject has a prefix. In the area of the keys it first skips the annotations.
func (a area) isBelow(prefix string) bool {
	if a.prefix == "" && a.last != nil && isAnnotation(a.last.key()) {
		a.seek(Prefix(annotationPrefix).End)
	}
	return a.last != nil && strings.HasPrefix(a.last.key(), a.prefix) && strings.HasPrefix(a.subject(), prefix)
}

// usageOfChain returns the usage of the versions that end with last.
func (s *store) usageOfChain(last *change) (u Usage) {
	c := last
	if !last.deleted() {
		u.Keys, u.Bytes, c = countedKeys(last), countedBytes(last), s.previousVersion(last)
	}
	for ; c != nil; c = s.previousVersion(c) {
		u.History += countedBytes(c)
	}
	return u
}
