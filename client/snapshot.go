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

	"paxos/paxos"
)

// Snapshot is the whole state of the store at one moment, as it arrives from a learner:
// in the binary form of the state machine, which kv.Read reads.
type Snapshot struct {
	Cluster paxos.ClusterID
	// Config is the configuration that the learner belongs to.
	Config paxos.Stamp
	// Applied is the first slot that is not in the state.
	Applied paxos.Slot

	base     string
	response *http.Response
	cancel   context.CancelFunc
}

// Snapshot asks the learner at an address for its state. Every write that was
// acknowledged before the call is in it, unless opts name another consistency. The
// Snapshot must be closed. ErrUnavailable: that learner cannot give it now; another one may.
func (c *Client) Snapshot(ctx context.Context, address string, opts ...ReadOption) (*Snapshot, error) {
	n, err := c.node(address)
	if err != nil {
		return nil, err
	}
	soon, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	// A linearizable read makes the learner catch up.
	latest, err := n.Count(soon, One("a"), opts...)
	if p, ok := errors.AsType[*Problem](err); ok && p.Status == http.StatusForbidden {
		p.Detail = "a backup needs the role root"
	}
	if err != nil {
		return nil, err
	}
	var header struct {
		Config paxos.Stamp `json:"config"`
	}
	// What the learner says of itself stands beside any part of its log, an empty one too.
	behind := url.Values{"from": {number(uint64(math.MaxUint64))}}
	a := ask{method: http.MethodGet, path: "/chosen", query: behind, repeat: true}
	if err := n.call(soon, a, &header); err != nil {
		return nil, err
	}
	s, err := n.openSnapshot(ctx, "/snapshot")
	if err != nil {
		return nil, err
	}
	s.Config = header.Config
	if s.Applied < latest.Applied {
		s.Close()
		return nil, s.broken("it was started again, and has not caught up yet")
	}
	return s, nil
}

func (c *Client) openSnapshot(ctx context.Context, path string) (*Snapshot, error) {
	base := c.addresses[0]
	ctx, cancel := context.WithCancel(ctx)
	begun := time.Now()
	late := time.AfterFunc(silenceLimit, cancel)
	a := &ask{method: http.MethodGet, path: path}
	response, err := c.send(ctx, base, a, 0)
	late.Stop()
	if err != nil {
		cancel()
		return nil, &callError{ErrUnavailable, NoAnswer(base, time.Since(begun), err)}
	}
	s := &Snapshot{base: base, response: response, cancel: cancel}
	if response.StatusCode != http.StatusOK {
		defer s.Close()
		text, _ := io.ReadAll(io.LimitReader(response.Body, 1<<20))
		_, err := a.refused(problemOf(response, text))
		return nil, err
	}
	applied, err := strconv.ParseUint(response.Header.Get(HeaderApplied), 10, 64)
	if err == nil {
		err = s.Cluster.UnmarshalText([]byte(response.Header.Get(HeaderCluster)))
	}
	if err != nil || applied == 0 {
		s.Close()
		return nil, s.broken("what answers /snapshot is no learner")
	}
	s.Applied = paxos.Slot(applied)
	return s, nil
}

// WriteTo writes the state. An error that is not the writer's is ErrUnavailable: what was
// written is then not the whole state, or not as the learner sent it. The writer must not
// pause for long: a learner gives up a reader that takes nothing for 10 s.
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
			return written, s.broken("the state broke off after %d bytes: %w", written, err)
		}
	}
	switch s.response.Trailer.Get(HeaderDigest) {
	case hex.EncodeToString(sum.Sum(nil)):
		return written, nil
	case "":
		return written, s.broken("the state came without its digest: it is not whole, or a proxy took the trailer away")
	}
	return written, s.broken("the state is not what its digest says: it was changed on the way")
}

// read fills p, as far as there is something.
func (s *Snapshot) read(p []byte) (int, error) {
	late := time.AfterFunc(silenceLimit, s.cancel)
	defer late.Stop()
	n, err := io.ReadFull(s.response.Body, p)
	if errors.Is(err, io.ErrUnexpectedEOF) && n > 0 {
		// The end, or a connection that broke: the next read tells.
		return n, nil
	}
	return n, err
}

func (s *Snapshot) broken(format string, args ...any) error {
	_, address, _ := strings.Cut(s.base, "://")
	return &callError{ErrUnavailable, fmt.Errorf("%s: %w", address, fmt.Errorf(format, args...))}
}

// Close ends the snapshot, wherever it is.
func (s *Snapshot) Close() {
	s.cancel()
	_ = s.response.Body.Close()
}
