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
	// RetryPeriod is how long a request to a bucket is repeated, unless S3.Timeout is set.
	RetryPeriod = 5 * time.Minute
	// requestTimeout limits one try, because a dead connection reports no error.
	requestTimeout = 2 * time.Minute
	// completionTimeout limits one try to complete an upload, for which Amazon documents several minutes.
	completionTimeout = 20 * time.Minute

	firstPause = 100 * time.Millisecond
	maxPause   = 10 * time.Second
	// A store that has never answered may have a wrong address, so it gets only firstContactTries short tries, and
	// none begins after retrievalTimeout.
	firstContactTries   = 3
	firstContactTimeout = 10 * time.Second
	// waitingInterval is how often S3.Waiting is called during one request.
	waitingInterval = 8 * time.Second
)

var (
	// regionCodes are the error codes for a request that was signed for the wrong region.
	regionCodes = []string{"AuthorizationHeaderMalformed", "InvalidRegion"}

	errNoSuchRange = errors.New("the object is shorter")
	errNoBucket    = fmt.Errorf("no such bucket: %w", fs.ErrNotExist)
	// errDenied is a refusal of the keys, or for a right that they lack. Some stores give both the same code.
	errDenied = fmt.Errorf("denied: %w", ErrRefused)
)

// retry sends a request until it succeeds, is refused, or has failed for the retry period. limit applies to each try.
// If limit exceeds the retry period it also replaces that period, so that a few slow completions do not waste a whole
// upload.
func (b *bucket) retry(ctx context.Context, limit time.Duration, request func(context.Context) error) error {
	wait := b.beginWait()
	defer wait.end()
	var failingSince time.Time
	var err error
	for try, pause := range sleep.Tries(ctx, firstPause, maxPause) {
		tryCtx, cancel := context.WithTimeout(ctx, wait.timeLeft())
		err = b.try(tryCtx, limit, func(ctx context.Context) error {
			wait.gotKeys()
			return request(ctx)
		})
		cancel()
		if err == nil {
			return nil
		} else if wait.failed(err); try == 0 {
			failingSince = time.Now()
		}
		isFirstContactOver := try+1 == firstContactTries || time.Since(wait.begun) >= retrievalTimeout
		switch {
		case ctx.Err() != nil: // the tries end
		case !b.isTransient(err), !b.hasAnswered.Load() && isFirstContactOver, wait.timeLeft() <= pause,
			b.Timeout == 0 && time.Since(failingSince) >= max(RetryPeriod, limit):
			return err
		}
	}
	return fmt.Errorf("aborted: %w; %v", context.Cause(ctx), err)
}

// try gets credentials and sends a request. If the bucket refuses the keys, and their source has others by now, it
// sends the request once more. limit applies only to the bucket: the sources of credentials have their own limits.
func (b *bucket) try(ctx context.Context, limit time.Duration, request func(context.Context) error) error {
	keys, err := b.account.keys(ctx)
	if err != nil {
		return err
	}
	answer := b.send(ctx, limit, request)
	if !b.account.dropIfRefused(keys, answer) {
		return answer
	}
	renewed, err := b.account.keys(ctx)
	if err != nil {
		return err
	} else if renewed.Credentials == keys.Credentials {
		return answer
	}
	return b.send(ctx, limit, request)
}

// send sends a request with the keys at hand. Every request to the bucket passes it.
func (b *bucket) send(ctx context.Context, limit time.Duration, request func(context.Context) error) error {
	begun := time.Now()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	defer time.AfterFunc(firstContactTimeout, func() {
		if !b.hasAnswered.Load() {
			cancel()
		}
	}).Stop()
	err := request(ctx)
	if response, _ := errors.AsType[minio.ErrorResponse](err); slices.Contains(regionCodes, response.Code) {
		err = request(ctx) // the library has just learned the bucket's region
	}
	if err != nil && ctx.Err() != nil {
		err = fmt.Errorf("the bucket %s at %s has not answered within %v", b.name, b.EndpointURL().Host,
			time.Since(begun).Round(time.Second))
	}
	return b.translateError(err)
}

// requestWait tracks one request across its tries, and calls S3.Waiting until it ends.
type requestWait struct {
	*S3
	begun time.Time

	mu      sync.Mutex
	timer   *time.Timer // nil after the end
	lastErr error
}

func (b *bucket) beginWait() *requestWait {
	w := &requestWait{S3: &b.S3, begun: time.Now()}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(waitingInterval, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.timer != nil && w.Waiting != nil {
			obstacle := w.lastErr
			if source := b.account.awaited.Load(); source != nil && !errors.As(obstacle, new(*SourceError)) {
				obstacle = &SourceError{*source, errors.New("no answer yet")}
			}
			w.Waiting(time.Since(w.begun).Round(time.Second), obstacle)
			w.timer.Reset(waitingInterval)
		}
	})
	return w
}

func (w *requestWait) failed(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lastErr = err
}

// gotKeys forgets a failure of the source of credentials, because the request now waits for the bucket.
func (w *requestWait) gotKeys() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if errors.As(w.lastErr, new(*SourceError)) {
		w.lastErr = nil
	}
}

func (w *requestWait) end() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer.Stop()
	w.timer = nil
}

// timeLeft returns the rest of S3.Timeout, or a day if that is not set.
func (w *requestWait) timeLeft() time.Duration {
	return cmp.Or(w.Timeout, 24*time.Hour) - time.Since(w.begun)
}

// isTransient reports whether a later try may succeed. Expired credentials may be renewed in their file, but not in
// environment variables.
func (b *bucket) isTransient(err error) bool {
	return errors.Is(err, ErrUnreachable) || errors.Is(err, ErrExpired) && !SecretsAreVariables()
}

// translateError translates an error of the store into an error of this package.
func (b *bucket) translateError(err error) error {
	response, isResponse := errors.AsType[minio.ErrorResponse](err)
	if err == nil {
		return nil
	} else if errors.As(err, new(x509.UnknownAuthorityError)) {
		return withKind(ErrCredentials,
			fmt.Errorf("%w; to trust a private authority, name its file in AWS_CA_BUNDLE", err))
	} else if !isResponse {
		return withKind(ErrUnreachable, err)
	}
	described := fmt.Errorf("the bucket %s: %s (%s)", b.name, strings.TrimSuffix(response.Message, "."), response.Code)
	switch status, code := response.StatusCode, response.Code; {
	case code == "InvalidObjectState":
		return withKind(ErrRefused, fmt.Errorf("%w: restore it in the bucket %s first (%s)", ErrCold, b.name, code))
	case code == "InvalidRange":
		return withKind(errNoSuchRange, described)
	case code == "ExpiredToken", code == "TokenRefreshRequired":
		return withKind(ErrExpired, described)
	case code == "NoSuchBucket":
		return withKind(errNoBucket, described)
	case status == http.StatusNotFound:
		return withKind(fs.ErrNotExist, described)
	// The completion of a multipart upload reports its errors with the status 200.
	case status >= 500, status < 300, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests,
		code == "RequestTimeout", code == "IncompleteBody", code == "BadDigest", code == "SlowDown":
		return withKind(ErrUnreachable, described)
	case status == http.StatusUnauthorized, status == http.StatusForbidden, code == "InvalidToken":
		return withKind(errDenied, described)
	}
	return withKind(ErrRefused, described)
}
