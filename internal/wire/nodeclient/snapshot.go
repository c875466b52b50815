package nodeclient

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"paxos/client/api"
	"paxos/internal/base/silence"
	"paxos/internal/base/sleep"
	"paxos/internal/wire/httpcall"
	"paxos/paxos"
)

// Snapshot streams the whole state of the store at one moment from a learner, in the binary format
// that kv.Read decodes.
type Snapshot struct {
	Cluster paxos.ClusterID
	// Config is the configuration that the learner belongs to.
	Config paxos.Stamp
	// Applied is the first slot that is not in the state.
	Applied paxos.Slot

	address  string
	response *http.Response
	cancel   context.CancelFunc
	isAlive  func() bool // reports whether to keep waiting for a silent learner; see limitSilence
}

// SnapshotOptions configure Client.Snapshot.
type SnapshotOptions struct {
	// IsStale accepts the learner's state however old it is.
	IsStale bool
	// MayStall lets the reader stall for up to 15 minutes, as an upload may. During that time the learner keeps that
	// state, and serves no other snapshot.
	MayStall bool
}

// Snapshot requests the state of a learner. It includes every write acknowledged before the call, unless o.IsStale is
// set. The caller must close it. After httpcall.ErrUnavailable, try another learner.
func (c *Client) Snapshot(ctx context.Context, address string, o SnapshotOptions) (*Snapshot, error) {
	callCtx, cancel := context.WithTimeout(ctx, httpcall.DefaultTimeout)
	defer cancel()
	applied, err := c.catchUp(callCtx, address, o.IsStale)
	req, isAlive := httpcall.Request{Method: http.MethodGet, Path: "/snapshot"}, never
	switch p, _ := errors.AsType[*api.Problem](err); {
	case p != nil && p.Status == http.StatusForbidden:
		p.Detail = "a backup needs the role root"
	case p != nil && p.Kind() == "not-found": // the node runs a custom state machine, which has no keys
		err, isAlive = nil, func() bool { return c.Get(ctx, address, "/livez", nil) == nil }
		if !o.IsStale {
			req.Query = url.Values{"latest": {"true"}}
		}
	}
	if err != nil {
		return nil, err
	}
	var header struct {
		Config paxos.Stamp `json:"config"`
	}
	// Every page of /chosen has the learner's configuration, even an empty page.
	pastEnd := fmt.Sprint("/chosen?from=", uint64(math.MaxUint64))
	for err = c.Get(callCtx, address, pastEnd, &header); errors.As(err, new(*silence.Error)) && isAlive(); {
		err = c.Get(ctx, address, pastEnd, &header)
	}
	if err != nil {
		return nil, err
	}
	if o.MayStall {
		req.Header = http.Header{"Prefer": {api.PreferPatience}}
	}
	s, err := c.openSnapshot(ctx, address, req, isAlive)
	if err != nil {
		return nil, err
	}
	s.Config = header.Config
	if s.Applied < applied {
		s.Close()
		return nil, s.transferError("the learner restarted and has not caught up yet")
	}
	return s, nil
}

// The pauses between the reads of catchUp, and the time limit of one.
const (
	firstReadPause   = 20 * time.Millisecond
	longestReadPause = 500 * time.Millisecond
	readTimeout      = 3 * time.Second
)

// catchUp returns the first slot that a learner has not applied. Unless isStale is set, it first makes the learner
// catch up, by a linearizable read of any key. It repeats the read while the learner is unavailable.
func (c *Client) catchUp(ctx context.Context, address string, isStale bool) (applied paxos.Slot, last error) {
	req := httpcall.Request{Method: http.MethodGet, Path: "/kv/a", IsStoreCall: true,
		Query:  url.Values{"end": {"a\x00"}, "count_only": {""}},
		Header: http.Header{"Accept": {"application/json"}}}
	if isStale {
		req.Query.Set("consistency", "stale")
	}
	for range sleep.Tries(ctx, firstReadPause, longestReadPause) {
		var keys api.Keys
		readCtx, cancel := context.WithTimeout(ctx, readTimeout)
		err := c.Call(readCtx, address, withDeadline(readCtx, req), nil, &keys)
		cancel()
		s, isSilent := errors.AsType[*silence.Error](err)
		if !errors.Is(err, httpcall.ErrUnavailable) || isSilent && silence.TLSFailure(s.Err) != "" {
			return keys.Applied, err
		}
		if last == nil || ctx.Err() == nil { // a read that ctx has cut short says nothing about the learner
			last = err
		}
	}
	return 0, last
}

// LeftState returns the state of a learner that has left its cluster. The caller must close it.
func (c *Client) LeftState(ctx context.Context, address string) (*Snapshot, error) {
	return c.openSnapshot(ctx, address, httpcall.Request{Method: http.MethodGet, Path: "/recover"}, never)
}

func never() bool { return false }

// silenceLimit is how long a learner may send nothing of a snapshot.
const silenceLimit = 20 * time.Second

// limitSilence cancels the transfer unless stop is called within silenceLimit. The limit is extended while s.isAlive
// returns true, because a custom state machine may take any time to write its state.
func (s *Snapshot) limitSilence() (stop func()) {
	limit, end := sleep.Limit(context.Background(), silenceLimit, s.isAlive)
	stopCancel := context.AfterFunc(limit, s.cancel)
	return func() { stopCancel(); end() }
}

func (c *Client) openSnapshot(ctx context.Context, address string, req httpcall.Request,
	isAlive func() bool) (*Snapshot, error) {
	ctx, cancel := context.WithCancel(ctx)
	s := &Snapshot{address: address, cancel: cancel, isAlive: isAlive}
	stop := s.limitSilence()
	response, err := c.open(ctx, address, req)
	if stop(); err != nil {
		cancel()
		return nil, err
	}
	s.response = response
	applied, err := strconv.ParseUint(response.Header.Get(api.HeaderApplied), 10, 64)
	if err == nil {
		err = s.Cluster.UnmarshalText([]byte(response.Header.Get(api.HeaderCluster)))
	}
	if err != nil || applied == 0 {
		s.Close()
		return nil, s.transferError("the answer to /snapshot is not from a learner")
	}
	s.Applied = paxos.Slot(applied)
	return s, nil
}

// WriteTo writes the state to w and verifies its digest. Any error other than w's is
// httpcall.ErrUnavailable, and means that the output is incomplete or corrupt. w must not block for long:
// the learner drops a reader that stalls for 10 s, unless SnapshotOptions.MayStall was set.
func (s *Snapshot) WriteTo(w io.Writer) (written int64, err error) {
	sum := sha256.New()
	for part := make([]byte, 64<<10); ; {
		n, err := s.read(part)
		sum.Write(part[:n])
		if _, err := w.Write(part[:n]); err != nil {
			return written, err
		}
		written += int64(n)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return written, s.transferError("the state broke off after %d bytes: %w", written, err)
		}
	}
	if failure := s.response.Trailer.Get(api.HeaderFailure); failure != "" {
		return written, s.transferError("%s", failure)
	}
	switch s.response.Trailer.Get(api.HeaderDigest) {
	case hex.EncodeToString(sum.Sum(nil)):
		return written, nil
	case "":
		return written, s.transferError(
			"the state came without its digest: it is incomplete, or a proxy removed the trailer")
	}
	return written, s.transferError("the state does not match its digest: it was changed in transit")
}

// read fills p as far as possible.
func (s *Snapshot) read(p []byte) (int, error) {
	defer s.limitSilence()()
	n, err := io.ReadFull(s.response.Body, p)
	if errors.Is(err, io.ErrUnexpectedEOF) && n > 0 {
		// The next read tells the end of the body from a broken connection.
		return n, nil
	}
	return n, err
}

func (s *Snapshot) transferError(format string, args ...any) error {
	return httpcall.NewError(httpcall.ErrUnavailable, fmt.Errorf("%s: %w", s.address, fmt.Errorf(format, args...)))
}

// Close ends the transfer, even if it is incomplete.
func (s *Snapshot) Close() {
	s.cancel()
	_ = s.response.Body.Close()
}
