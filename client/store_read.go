package client

import (
	"context"
	"errors"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strings"

	"paxos/internal/wire/httpcall"
)

// Prefix returns the span of the keys that begin with prefix. An empty prefix matches all keys.
func Prefix(prefix string) KeySpan { return KeySpan{Key: prefix, Prefix: true} }

// From returns the span from key up to but excluding end, in byte order. An empty key means no
// lower bound, and the end "\x00" means no upper bound.
func From(key, end string) KeySpan { return KeySpan{Key: key, End: end} }

// One returns the span of a single key.
func One(key string) KeySpan { return KeySpan{Key: key} }

// Get returns a key and its value, or [ErrNotFound].
func (c *Client) Get(ctx context.Context, key string, opts ...ReadOption) (g Got, err error) {
	if err := checkKey(key); err != nil {
		return g, err
	}
	c.readStreams.countCall()
	req := request{idempotent: true, get: c.keyReadOf(key, opts)}
	if req.get == nil {
		req = c.getRequest(key, opts)
	}
	err = c.retry(ctx, req, &g)
	return g, err
}

func (c *Client) getRequest(key string, opts []ReadOption) request {
	return c.readRequest("/kv/"+escapeKey(key), opts)
}

// Range yields the keys of a span in order, up to [Limit]. It fetches them in pages, all at the
// revision of the first page, which has the requested consistency. It stops after the first error.
func (c *Client) Range(ctx context.Context, span KeySpan, opts ...ReadOption) iter.Seq2[KV, error] {
	return func(yield func(KV, error) bool) {
		next, wanted := "", readOptions(opts)
		for left := wanted.limit; ; {
			page, err := c.Page(ctx, span, next, append(slices.Clip(opts), Limit(wanted.nextLimit(left)))...)
			if err != nil {
				yield(KV{}, err)
				return
			}
			for _, kv := range page.Keys {
				if !yield(kv, nil) {
					return
				}
			}
			if left -= len(page.Keys); page.Page == "" || wanted.limit > 0 && left <= 0 {
				return
			}
			// Later pages read the same revision, so any learner that has it can answer.
			next, opts = page.Page, append(slices.Clip(opts), SessionAfter(page.SessionToken))
		}
	}
}

// defaultPageSize is the services' default.
const defaultPageSize = 1000

// nextLimit returns the Limit for the request of the next page, when left keys are still wanted. It returns 0, for the
// default page size, if there is no total limit, or if no PageSize is set and more than one default page is left.
func (r readSettings) nextLimit(left int) int {
	if r.limit == 0 || left > defaultPageSize && r.page == 0 {
		return 0
	}
	return left
}

// GetPrefix is [Client.Range] for the keys that begin with prefix.
func (c *Client) GetPrefix(ctx context.Context, prefix string, opts ...ReadOption) iter.Seq2[KV, error] {
	return c.Range(ctx, Prefix(prefix), opts...)
}

// Page returns one page of a span, and the number of keys in the whole span. page is "" for the
// first page, and the previous answer's [Keys.Page] after that.
func (c *Client) Page(ctx context.Context, span KeySpan, page string, opts ...ReadOption) (k Keys, err error) {
	req, err := c.spanRequest(span, opts)
	if err != nil {
		return k, err
	}
	if page != "" {
		req.query.Set("page", page)
	}
	err = c.retry(ctx, req, &k)
	return k, err
}

// Count returns the number of keys in a span as [Keys.Count], without the keys.
func (c *Client) Count(ctx context.Context, span KeySpan, opts ...ReadOption) (k Keys, err error) {
	req, err := c.spanRequest(span, opts)
	if err != nil {
		return k, err
	}
	req.query.Set("count_only", "")
	err = c.retry(ctx, req, &k)
	return k, err
}

func (c *Client) spanRequest(span KeySpan, opts []ReadOption) (request, error) {
	path, query, err := pathAndQuery(span)
	if err != nil {
		return request{}, err
	}
	req := c.readRequest(path, opts)
	maps.Copy(req.query, query)
	if span.End == "" && !span.Prefix {
		// Read a single key as a range that ends at the next possible key.
		req.query.Set("end", span.Key+"\x00")
	}
	return req, nil
}

func pathAndQuery(s KeySpan) (string, url.Values, error) {
	query := url.Values{}
	if s.Prefix && s.End != "" {
		return "", nil, httpcall.NewError(ErrBadRequest, errors.New("a span has a prefix or an end, not both"))
	}
	if s.Prefix {
		query.Set("prefix", "")
	}
	if s.End != "" {
		query.Set("end", s.End)
	}
	if s.Key == "" && (s.Prefix || s.End != "") {
		return "/kv/", query, nil
	}
	path, err := keyPath(s.Key)
	return path, query, err
}

func keyPath(key string) (string, error) {
	if err := checkKey(key); err != nil {
		return "", err
	}
	return "/kv/" + escapeKey(key), nil
}

func checkKey(key string) error {
	if key == "" {
		return httpcall.NewError(ErrBadRequest, ErrNoKey)
	}
	return nil
}

// escapeKey escapes a key for a URL path. It keeps slashes, for readable logs, unless a proxy might
// normalise them.
func escapeKey(key string) string {
	if strings.HasPrefix(key, "/") || strings.Contains(key, "//") {
		return url.PathEscape(key)
	}
	parts := strings.Split(key, "/")
	for i, part := range parts {
		if part == "." || part == ".." {
			parts[i] = strings.ReplaceAll(part, ".", "%2E")
			continue
		}
		parts[i] = url.PathEscape(part)
	}
	return strings.Join(parts, "/")
}
