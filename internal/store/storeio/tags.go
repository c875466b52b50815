package storeio

import (
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/internal/kv"
)

// Tag is an entity tag of a key. A key has one revision and two representations: its raw value, and JSON. Their tags
// must differ, because a browser's cache assumes that equal tags mean equal bytes. The tag of the value is the
// revision. The tag of JSON has a leading zero, so it parses as the same number.
type Tag struct {
	Revision kv.Revision
	JSON     bool
}

// String formats the tag for a header.
func (t Tag) String() string {
	zero := ""
	if t.JSON {
		zero = "0"
	}
	return `"` + zero + numberText(uint64(t.Revision)) + `"`
}

// TagHint shows the form of conditions.
const TagHint = `a tag is quoted as in the header ETag, for example "7", and * matches any tag; a fence is LOCK:TOKEN`

// Tags parses a header of entity tags; isWildcard reports whether it is "*". Tags drops the tags that no key can have,
// which caches and compressing proxies send: they match nothing (RFC 9110, section 13.1). It ignores the prefix W/,
// which such proxies add.
func Tags(c *gin.Context, name string) (list []Tag, isWildcard bool, err error) {
	count := 0
	for _, line := range c.Request.Header.Values(name) {
		for text := range splitTags(line) {
			if text == "*" {
				isWildcard = true
				continue
			}
			count++
			unquoted, opened := strings.CutPrefix(strings.TrimPrefix(text, "W/"), `"`)
			unquoted, closed := strings.CutSuffix(unquoted, `"`)
			if !opened || !closed {
				return nil, false, fmt.Errorf("header %s: %.40q is not a key's tag", name, text)
			}
			if n, err := strconv.ParseUint(unquoted, 10, 63); err == nil {
				list = append(list, Tag{kv.Revision(n), len(unquoted) > 1 && unquoted[0] == '0'})
			}
		}
	}
	if isWildcard && count > 0 {
		return nil, false, fmt.Errorf("header %s: * cannot be combined with tags", name)
	}
	return list, isWildcard, nil
}

// splitTags returns the members of a list of entity tags. A comma between quotes is part of a tag (RFC 9110, section
// 8.8.3).
func splitTags(line string) iter.Seq[string] {
	return func(yield func(string) bool) {
		begin, quoted := 0, false
		for i, c := range []byte(line + ",") {
			switch {
			case c == '"':
				quoted = !quoted
			case c == ',' && (!quoted || i == len(line)):
				if !yield(strings.TrimSpace(line[begin:i])) {
					return
				}
				begin = i + 1
			}
		}
	}
}

// Preconditions are the headers If-Match and If-None-Match of a read of one key.
type Preconditions struct {
	match, noneMatch       []Tag
	matchAny, noneMatchAny bool
	hasIfMatch             bool // the request has an If-Match header
}

func parsePreconditions(c *gin.Context) (p Preconditions, err error) {
	var noneErr error
	p.hasIfMatch = len(c.Request.Header.Values("If-Match")) > 0
	p.match, p.matchAny, err = Tags(c, "If-Match")
	p.noneMatch, p.noneMatchAny, noneErr = Tags(c, "If-None-Match")
	return p, errors.Join(err, noneErr)
}

// IsSet reports whether a precondition may make the value unnecessary.
func (p *Preconditions) IsSet() bool { return p.hasIfMatch || p.noneMatchAny || len(p.noneMatch) > 0 }

// Status returns the HTTP status for a read of an existing key (RFC 9110, section 13.2.2).
func (p *Preconditions) Status(current Tag) int {
	same := func(t Tag) bool { return t.Revision == current.Revision }
	switch {
	case p.hasIfMatch && !p.matchAny && !slices.ContainsFunc(p.match, same):
		return http.StatusPreconditionFailed
	case p.noneMatchAny || slices.Contains(p.noneMatch, current):
		return http.StatusNotModified
	}
	return http.StatusOK
}
