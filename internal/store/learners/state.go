package learners

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"paxos/client/api"
	"paxos/internal/store"
)

// stateTimeout is how long a learner may take to begin sending its state. It lets an export wait a minute for its turn.
const stateTimeout = time.Minute + partTimeout

// OpenState streams the whole state of the learner that gave an answer. The state is at least as new as that answer.
// The reader returns io.EOF only after the state has matched its digest.
func (c *Client) OpenState(ctx context.Context, by store.Caller, of store.Source) (io.ReadCloser, error) {
	r := c.ranking()
	l := r.choose(slices.DeleteFunc(slices.Clone(r.learners), func(l *learner) bool { return l.id == of.Learner }))
	if l == nil {
		return nil, noLearner(string(of.Learner) + " is no longer known")
	}
	ctx, cancel := context.WithCancel(ctx)
	s := &stateReader{from: l, cancel: cancel, alarm: time.AfterFunc(stateTimeout, cancel), sum: sha256.New()}
	defer s.alarm.Stop()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+l.address+"/snapshot", nil)
	if err == nil {
		request.Header.Set("Authorization", "Bearer "+by.Token) // even the empty one: see request.forLearner
		s.response, err = clusterTransport{c.dialer, c.requests}.RoundTrip(request)
	}
	if err != nil {
		cancel()
		return nil, noLearner(l.silence(stateTimeout, err))
	}
	if err := s.checkHeader(of); err != nil {
		_ = s.Close()
		return nil, err
	}
	return s, nil
}

// stateReader reads an answer to GET /snapshot.
type stateReader struct {
	from     *learner
	response *http.Response
	cancel   context.CancelFunc
	alarm    *time.Timer // calls cancel
	sum      hash.Hash
}

func (s *stateReader) checkHeader(of store.Source) error {
	if s.response.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(s.response.Body, timedBytes)) // without it, Err tells the status
		return (&Response{Status: s.response.StatusCode, Body: body}).Err()
	}
	applied, err := strconv.ParseUint(s.response.Header.Get(api.HeaderApplied), 10, 64)
	if err != nil || applied < uint64(of.Applied) {
		return noLearner(string(s.from.id) + " has restarted, and has not caught up yet")
	}
	return nil
}

func (s *stateReader) Read(b []byte) (int, error) {
	n, err := timedReader{s.response.Body, s.alarm}.Read(b)
	s.sum.Write(b[:n])
	switch {
	case err == nil:
	case !errors.Is(err, io.EOF):
		err = noLearner(s.from.silence(partTimeout, err))
	case s.response.Trailer.Get(api.HeaderDigest) != hex.EncodeToString(s.sum.Sum(nil)):
		err = noLearner("the state of " + string(s.from.id) + " does not match its digest")
	}
	return n, err
}

func (s *stateReader) Close() error {
	s.cancel()
	return s.response.Body.Close()
}
