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

// AllowParameters returns middleware that refuses all query parameters except names. Otherwise a misspelt parameter
// would be ignored, and the caller would get the answer to a different question.
func AllowParameters(names ...string) gin.HandlerFunc {
	return Handle(func(c *gin.Context) error {
		if c.Request.URL.RawQuery == "" {
			return nil
		}
		query, err := url.ParseQuery(c.Request.URL.RawQuery)
		if err != nil {
			return BadRequest(fmt.Errorf("the parameters cannot be read: %w", err), "")
		}
		for _, got := range slices.Sorted(maps.Keys(query)) { // sorted, so that the error is deterministic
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

// Number reads a parameter as an unsigned integer. It returns fallback if the parameter is missing.
func Number(c *gin.Context, name string, fallback uint64) (uint64, error) {
	text, given := c.GetQuery(name)
	if !given {
		return fallback, nil
	}
	n, err := paxos.ParseUint(text)
	if err != nil {
		return 0, BadRequest(fmt.Errorf("parameter %s: %w", name, err), "")
	}
	return n, nil
}

// Flag reads a boolean parameter. A parameter without a value is true.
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
	return false, BadRequest(fmt.Errorf("parameter %s: %.40q is neither true nor false", name, text), "")
}

// Limit reads ?limit=, the number of items in a page, from 1 to maximum. The default is fallback.
func Limit(c *gin.Context, fallback, maximum uint64) (int, error) {
	limit, err := Number(c, "limit", fallback)
	if err == nil && (limit < 1 || limit > maximum) {
		err = BadRequest(fmt.Errorf("parameter limit: %d is not between 1 and %d", limit, maximum), "")
	}
	return int(limit), err
}

// RefuseOrphanParameters returns an error if any of the parameters in names is present. Call it when required, the
// parameter that they depend on, is missing.
func RefuseOrphanParameters(c *gin.Context, names []string, required string) error {
	for _, name := range names {
		if _, given := c.GetQuery(name); given {
			return BadRequest(fmt.Errorf("parameter %s requires %s", name, required), "")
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

// RefuseHeaders returns an error if any of the named headers is present. Ignoring a condition would be unsafe, because
// the writer relies on it.
func RefuseHeaders(c *gin.Context, names ...string) error {
	for _, name := range names {
		if len(c.Request.Header.Values(name)) > 0 {
			return fmt.Errorf("header %s has no meaning here", name)
		}
	}
	return nil
}
