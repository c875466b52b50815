package backups

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"

	"paxos/internal/base/sleep"
)

const (
	// Patience is how long a request to a bucket is repeated, unless S3.Timeout is set.
	Patience = 5 * time.Minute
	// requestTime limits one try, because a dead connection reports no error.
	requestTime = 2 * time.Minute
	// completionTime limits one try to complete an upload, for which Amazon documents several minutes.
	completionTime = 20 * time.Minute

	firstPause = 100 * time.Millisecond
	lastPause  = 10 * time.Second
	// A store that has never answered is asked strangerTries times, for strangerTime each. Its address may be wrong.
	strangerTries = 3
	strangerTime  = 10 * time.Second
	// tellEvery is how often S3.Waiting is called during one request.
	tellEvery = 8 * time.Second
)

var (
	regionCodes = []string{"AuthorizationHeaderMalformed", "InvalidRegion"}

	errNoSuchRange = errors.New("the object is shorter")
	errNoBucket    = fmt.Errorf("no such bucket: %w", fs.ErrNotExist)
)

// retry sends a request until it succeeds, is refused, or has failed for Patience. limit is for each try. A longer
// limit is also the patience, or a few slow completions would waste a whole upload.
func (b *bucket) retry(ctx context.Context, limit time.Duration, request func(context.Context) error) error {
	wait := b.beginWait()
	defer wait.end()
	var failingSince time.Time
	for tries, pause := 1, firstPause; ; tries, pause = tries+1, min(2*pause, lastPause) {
		err := b.try(ctx, min(limit, wait.timeLeft()), request)
		if err == nil {
			return nil
		} else if wait.failed(err); tries == 1 {
			failingSince = time.Now()
		}
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("aborted: %w; %v", context.Cause(ctx), err)
		case !b.mayPass(err), !b.hasAnswered.Load() && tries == strangerTries, wait.timeLeft() <= pause,
			b.Timeout == 0 && time.Since(failingSince) >= max(Patience, limit):
			return err
		}
		sleep.For(ctx, pause)
	}
}

// try sends a request once.
func (b *bucket) try(ctx context.Context, limit time.Duration, request func(context.Context) error) error {
	begun := time.Now()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	defer time.AfterFunc(strangerTime, func() {
		if !b.hasAnswered.Load() {
			cancel()
		}
	}).Stop()
	if err := b.account.refresh(ctx); err != nil {
		return err
	}
	err := request(ctx)
	if answer, _ := errors.AsType[minio.ErrorResponse](err); slices.Contains(regionCodes, answer.Code) {
		err = request(ctx) // the library has just learned the bucket's region
	}
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("%s has not answered within %v", b.EndpointURL().Host, time.Since(begun).Round(time.Second))
	}
	return b.meant(err)
}

// wait is the time during which one request has not succeeded.
type wait struct {
	*S3
	begun time.Time

	mu      sync.Mutex
	timer   *time.Timer // nil after the end
	lastErr error
}

func (b *bucket) beginWait() *wait {
	w := &wait{S3: &b.S3, begun: time.Now()}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(tellEvery, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.timer != nil && w.Waiting != nil {
			w.Waiting(time.Since(w.begun).Round(time.Second), w.lastErr)
			w.timer.Reset(tellEvery)
		}
	})
	return w
}

func (w *wait) failed(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastErr = err
}

func (w *wait) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer.Stop()
	w.timer = nil
}

// timeLeft returns the rest of S3.Timeout, or a day if that is not set.
func (w *wait) timeLeft() time.Duration { return cmp.Or(w.Timeout, 24*time.Hour) - time.Since(w.begun) }

// mayPass reports whether a later try may succeed. Another program can renew a file of credentials, but not variables.
func (b *bucket) mayPass(err error) bool {
	return errors.Is(err, ErrAway) || errors.Is(err, ErrExpired) && !SecretsAreVariables()
}

// meant translates an error of the store into an error of this package.
func (b *bucket) meant(err error) error {
	answer, isAnswer := errors.AsType[minio.ErrorResponse](err)
	if err == nil {
		return nil
	} else if errors.As(err, new(x509.UnknownAuthorityError)) {
		return mark(ErrCredentials, fmt.Errorf("%w; to trust a private authority, name its file in AWS_CA_BUNDLE", err))
	} else if !isAnswer {
		return mark(ErrAway, err)
	}
	about := fmt.Errorf("the bucket %s: %s (%s)", b.name, strings.TrimSuffix(answer.Message, "."), answer.Code)
	switch status, code := answer.StatusCode, answer.Code; {
	case code == "InvalidObjectState":
		return mark(ErrRefused, fmt.Errorf("%w: restore it in the bucket %s first (%s)", ErrCold, b.name, code))
	case code == "InvalidRange":
		return mark(errNoSuchRange, about)
	case code == "ExpiredToken", code == "TokenRefreshRequired":
		return mark(ErrExpired, about)
	case code == "NoSuchBucket":
		return mark(errNoBucket, about)
	case status == http.StatusNotFound:
		return mark(fs.ErrNotExist, about)
	// A completion reports its errors with the status 200.
	case status >= 500, status < 300, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests,
		code == "RequestTimeout", code == "IncompleteBody", code == "BadDigest", code == "SlowDown":
		return mark(ErrAway, about)
	}
	return mark(ErrRefused, about)
}
