package client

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
	"strings"
	"time"

	"paxos/client/api"
	"paxos/internal/base/sleep"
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

	base     string
	response *http.Response
	cancel   context.CancelFunc
	isAlive  func() bool // reports whether to keep waiting for a silent learner; see limitSilence
}

// Snapshot requests the state of the learner at address. It includes every write acknowledged
// before the call, unless opts set another consistency. The caller must close it. After
// [ErrUnavailable], try another learner.
func (c *Client) Snapshot(ctx context.Context, address string, opts ...ReadOption) (*Snapshot, error) {
	return c.snapshot(ctx, address, nil, opts)
}

// PatientSnapshot is [Client.Snapshot] for a reader that may stall for up to 15 minutes, as an upload may. During that
// time the learner keeps that state, and serves no other snapshot.
func (c *Client) PatientSnapshot(ctx context.Context, address string, opts ...ReadOption) (*Snapshot, error) {
	return c.snapshot(ctx, address, http.Header{"Prefer": {api.PreferPatience}}, opts)
}

func (c *Client) snapshot(ctx context.Context, address string, extraHeader http.Header,
	opts []ReadOption) (*Snapshot, error) {
	n, err := c.node(address)
	if err != nil {
		return nil, err
	}
	callCtx, cancel := context.WithTimeout(ctx, defaultCallTimeout)
	defer cancel()
	// A linearizable read of any key makes the learner catch up.
	latest, err := n.Count(callCtx, One("a"), opts...)
	query, isAlive := url.Values{}, never
	switch p, _ := errors.AsType[*Problem](err); {
	case p != nil && p.Status == http.StatusForbidden:
		p.Detail = "a backup needs the role root"
	case p != nil && p.Kind() == "not-found": // the node runs a custom state machine, which has no keys
		if err, isAlive = nil, func() bool { return n.isLive(ctx) }; readOptions(opts).consistency != Stale {
			query.Set("latest", "true")
		}
	}
	if err != nil {
		return nil, err
	}
	var header struct {
		Config paxos.Stamp `json:"config"`
	}
	// Every page of /chosen has the learner's configuration, even an empty page.
	pastEnd := url.Values{"from": {number(uint64(math.MaxUint64))}}
	req := request{method: http.MethodGet, path: "/chosen", query: pastEnd, idempotent: true}
	for err = n.call(callCtx, req, &header); errors.As(err, new(*Silence)) && isAlive(); {
		err = n.call(ctx, req, &header)
	}
	if err != nil {
		return nil, err
	}
	s, err := n.openSnapshot(ctx, request{path: "/snapshot", query: query, header: extraHeader}, isAlive)
	if err != nil {
		return nil, err
	}
	s.Config = header.Config
	if s.Applied < latest.Applied {
		s.Close()
		return nil, s.transferError("the learner restarted and has not caught up yet")
	}
	return s, nil
}

func never() bool { return false }

// isLive reports whether the client's one node passes its liveness probe.
func (c *Client) isLive(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, defaultCallTimeout)
	defer cancel()
	response, err := c.send(ctx, c.addresses[0], &request{method: http.MethodGet, path: "/livez"}, 0)
	return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
}

// limitSilence cancels the transfer unless stop is called within silenceLimit. The limit is extended while s.isAlive
// returns true, because a custom state machine may take any time to write its state.
func (s *Snapshot) limitSilence() (stop func()) {
	limit, end := sleep.Limit(context.Background(), silenceLimit, s.isAlive)
	stopCancel := context.AfterFunc(limit, s.cancel)
	return func() { stopCancel(); end() }
}

func (c *Client) openSnapshot(ctx context.Context, req request, isAlive func() bool) (*Snapshot, error) {
	ctx, cancel := context.WithCancel(ctx)
	s, start := &Snapshot{base: c.addresses[0], cancel: cancel, isAlive: isAlive}, time.Now()
	req.method = http.MethodGet
	stop := s.limitSilence()
	response, err := c.send(ctx, s.base, &req, 0)
	if stop(); err != nil {
		cancel()
		return nil, noAnswerError(s.base, time.Since(start), err)
	}
	if s.response = response; response.StatusCode != http.StatusOK {
		defer s.Close()
		text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<20))
		_, err := req.refusalError(problemOf(response, text))
		return nil, err
	}
	applied, err := strconv.ParseUint(response.Header.Get(HeaderApplied), 10, 64)
	if err == nil {
		err = s.Cluster.UnmarshalText([]byte(response.Header.Get(HeaderCluster)))
	}
	if err != nil || applied == 0 {
		s.Close()
		return nil, s.transferError("the answer to /snapshot is not from a learner")
	}
	s.Applied = paxos.Slot(applied)
	return s, nil
}

// WriteTo writes the state to w and verifies its digest. Any error other than w's is
// [ErrUnavailable], and means that the output is incomplete or corrupt. w must not block for long:
// the learner drops a reader that stalls for 10 s, unless the snapshot is from PatientSnapshot.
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
	switch s.response.Trailer.Get(HeaderDigest) {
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
	_, address, _ := strings.Cut(s.base, "://")
	return &callError{ErrUnavailable, fmt.Errorf("%s: %w", address, fmt.Errorf(format, args...))}
}

// Close ends the transfer, even if it is incomplete.
func (s *Snapshot) Close() {
	s.cancel()
	_ = s.response.Body.Close()
}
