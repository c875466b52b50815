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
func (c *Client) OpenState(ctx context.Context, by store.Caller, source store.Source) (io.ReadCloser, error) {
	r := c.ranking()
	l := r.choose(slices.DeleteFunc(slices.Clone(r.learners), func(l *learner) bool { return l.id == source.Learner }))
	if l == nil {
		return nil, noLearnerError(string(source.Learner) + " is no longer known")
	}
	ctx, cancel := context.WithCancel(ctx)
	s := &stateReader{from: l, cancel: cancel, timer: time.AfterFunc(stateTimeout, cancel), sum: sha256.New()}
	defer s.timer.Stop()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+l.address+"/snapshot", nil)
	if err == nil {
		request.Header.Set("Authorization", "Bearer "+by.Token) // even if empty, or the node's own rights apply
		s.response, err = clusterTransport{c.dialer, c.requests}.RoundTrip(request)
	}
	if err != nil {
		cancel()
		return nil, noLearnerError(l.describeSilence(stateTimeout, err))
	}
	if err := s.checkHeader(source); err != nil {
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
	timer    *time.Timer // calls cancel
	sum      hash.Hash
}

func (s *stateReader) checkHeader(source store.Source) error {
	if s.response.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(s.response.Body, firstPartBytes)) // if this fails, Err uses the status
		return (&Response{Status: s.response.StatusCode, Body: body}).Err()
	}
	applied, err := strconv.ParseUint(s.response.Header.Get(api.HeaderApplied), 10, 64)
	if err != nil || applied < uint64(source.Applied) {
		return noLearnerError(string(s.from.id) + " has restarted, and has not caught up yet")
	}
	return nil
}

func (s *stateReader) Read(b []byte) (int, error) {
	n, err := timedReader{s.response.Body, s.timer}.Read(b)
	s.sum.Write(b[:n])
	switch {
	case err == nil:
	case !errors.Is(err, io.EOF):
		err = noLearnerError(s.from.describeSilence(partTimeout, err))
	case s.response.Trailer.Get(api.HeaderDigest) != hex.EncodeToString(s.sum.Sum(nil)):
		err = noLearnerError("the state of " + string(s.from.id) + " does not match its digest")
	}
	return n, err
}

func (s *stateReader) Close() error {
	s.cancel()
	return s.response.Body.Close()
}
