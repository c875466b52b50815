package storeio

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"paxos/internal/http/httpio"
	"paxos/internal/store"
	"paxos/kv"
	"paxos/paxos"
)

// WatchParameters are those of GET /watch.
var WatchParameters = slices.Concat([]string{"prefix", "key", "end", "from", "initial", "prev", "filter"},
	ReadParameters)

// ParseWatch reads a request to watch.
func (e *Endpoint) ParseWatch(c *gin.Context) (w store.Watch, err error) {
	w.Span, err = e.watchSpan(c)
	if err == nil {
		w.Prev, err = httpio.Flag(c, "prev")
	}
	if err == nil {
		w.Initial, err = httpio.Flag(c, "initial")
	}
	if filter, given := c.GetQuery("filter"); err == nil && given {
		if w.Only = filter; filter != "put" && filter != "delete" {
			err = fmt.Errorf("parameter filter: %q is neither put nor delete", filter)
		}
	}
	if err != nil {
		return w, httpio.BadRequest(err, "for example /watch?prefix=config/ or /watch?key=config/color")
	}
	from, err := httpio.Number(c, "from", 0)
	if err != nil {
		return w, err
	}
	_, begun := c.GetQuery("from")
	switch {
	case begun && w.Initial:
		return w, httpio.BadRequest(errors.New("parameters initial and from exclude each other"),
			"omit from: later changes follow the current keys automatically")
	case w.Initial && w.Only == "delete":
		return w, httpio.BadRequest(errors.New("parameters initial and filter=delete exclude each other"),
			"the current keys are sent as puts: omit one of the parameters")
	case begun && (from == 0 || from > math.MaxInt64):
		return w, httpio.BadRequest(fmt.Errorf("parameter from: %d is not a revision", from), "revisions begin at 1")
	}
	last, given, err := LastEventID(c)
	if err != nil {
		return w, httpio.BadRequest(err, "browsers send this header automatically; omit it to start over")
	}
	if given {
		// A watch that waits for a revision ahead is told of all before that.
		w.Told = last >= from
		from = last + 1
	}
	w.From = kv.Revision(from)
	return w, nil
}

func (e *Endpoint) watchSpan(c *gin.Context) (kv.Span, error) {
	prefix, prefixed := c.GetQuery("prefix")
	key, keyed := c.GetQuery("key")
	end, ended := c.GetQuery("end")
	if prefixed == keyed {
		return kv.Span{}, errors.New("either prefix or key is needed; an empty prefix matches all keys")
	}
	if err := e.CheckKey(prefix + key); err != nil {
		return kv.Span{}, err
	}
	return e.Span(prefix+key, prefixed, end, ended)
}

// LastEventID is the revision up to which an earlier stream came.
func LastEventID(c *gin.Context) (revision uint64, given bool, err error) {
	header := c.Request.Header.Values("Last-Event-Id")
	if len(header) == 0 {
		return 0, false, nil
	}
	revision, err = paxos.ParseUint(header[0])
	if err == nil && (len(header) > 1 || revision > math.MaxInt64) {
		err = fmt.Errorf("%.40q is not a revision", strings.Join(header, ", "))
	}
	if err != nil {
		return 0, false, fmt.Errorf("header Last-Event-ID: %w", err)
	}
	return revision, true, nil
}
