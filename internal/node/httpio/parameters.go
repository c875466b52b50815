package httpio

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"paxos/internal/node/serve"
	"paxos/paxos"
)

// Known refuses query parameters that an endpoint does not have: a misspelt one would
// be ignored, and the answer would be to another question.
func Known(names ...string) gin.HandlerFunc {
	return Handle(func(c *gin.Context) error {
		if c.Request.URL.RawQuery == "" {
			return nil
		}
		query, err := url.ParseQuery(c.Request.URL.RawQuery)
		if err != nil {
			return BadRequest(fmt.Errorf("the parameters cannot be read: %w", err), "")
		}
		for _, got := range slices.Sorted(maps.Keys(query)) { // of several, always the same is named
			if !slices.Contains(names, got) {
				hint := "this endpoint takes no parameters"
				if len(names) > 0 {
					hint = fmt.Sprintf("this endpoint takes %q", names)
				}
				return BadRequest(fmt.Errorf("unknown parameter %q", got), hint)
			}
		}
		return nil
	})
}

// Number reads a parameter as a whole number.
func Number(c *gin.Context, name string, usual uint64) (uint64, error) {
	text, given := c.GetQuery(name)
	if !given {
		return usual, nil
	}
	n, err := paxos.ParseUint(text)
	if err != nil {
		return 0, BadRequest(fmt.Errorf("parameter %s: %w", name, err), "")
	}
	return n, nil
}

// Flag reads a parameter that is there or not.
func Flag(c *gin.Context, name string) (bool, error) {
	text, given := c.GetQuery(name)
	switch {
	case !given:
		return false, nil
	case text == "" || text == "true" || text == "1":
		return true, nil
	case text == "false" || text == "0":
		return false, nil
	}
	return false, fmt.Errorf("parameter %s: %q is neither true nor false", name, text)
}

// Limit reads ?limit=, how many things a page has.
func Limit(c *gin.Context, usual, most uint64) (int, error) {
	limit, err := Number(c, "limit", usual)
	if err == nil && (limit < 1 || limit > most) {
		err = BadRequest(fmt.Errorf("parameter limit: %d is not between 1 and %d", limit, most), "")
	}
	return int(limit), err
}

// Misplaced refuses parameters that say nothing without another one.
func Misplaced(c *gin.Context, names []string, without string) error {
	for _, name := range names {
		if _, given := c.GetQuery(name); given {
			return BadRequest(fmt.Errorf("parameter %s requires %s", name, without), "")
		}
	}
	return nil
}

// ParseTimeout reads ?timeout=, a duration such as 500ms or 2s.
func (e *Endpoint) ParseTimeout(c *gin.Context) (time.Duration, error) {
	text, given := c.GetQuery("timeout")
	if !given {
		return e.Timeout(0), nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < time.Millisecond || d > serve.MaxTimeout {
		return 0, BadRequest(fmt.Errorf("parameter timeout: "+
			"%q is not a duration from 1ms to %v", text, serve.MaxTimeout),
			"for example 500ms or 2s")
	}
	return d, nil
}

// Unconditional refuses headers where they have no meaning: a writer relies on them.
func Unconditional(c *gin.Context, names ...string) error {
	for _, name := range names {
		if len(c.Request.Header.Values(name)) > 0 {
			return fmt.Errorf("header %s has no meaning here", name)
		}
	}
	return nil
}
