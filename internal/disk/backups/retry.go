package backups

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"paxos/internal/base/sleep"
)

const (
	// Patience is how long a request to a bucket is repeated.
	Patience = 5 * time.Minute
	// requestTime limits one try. A connection that is dead does not say so.
	requestTime = 2 * time.Minute
	// completionTime limits one try to complete an upload, for which Amazon documents several minutes.
	completionTime = 20 * time.Minute

	firstPause = 100 * time.Millisecond
	lastPause  = 10 * time.Second
	// strangerTries is how often a store is asked that has never answered. Its address is probably wrong.
	strangerTries = 3
)

var regionCodes = []string{"AuthorizationHeaderMalformed", "InvalidRegion"}

// retry sends a request until it succeeds, is refused, or has failed for Patience. limit is for each try. A longer
// limit is also the patience, or a few slow completions would waste a whole upload.
func (b *bucket) retry(ctx context.Context, limit time.Duration, request func(context.Context) error) error {
	var failingSince time.Time
	for tries, pause := 1, firstPause; ; tries, pause = tries+1, min(2*pause, lastPause) {
		limited, cancel := context.WithTimeout(ctx, limit)
		err := request(limited)
		if answer, _ := errors.AsType[minio.ErrorResponse](err); tries == 1 &&
			slices.Contains(regionCodes, answer.Code) {
			err = request(limited) // the library has just learned the bucket's region
		}
		err = b.meant(err)
		cancel()
		if err == nil {
			b.hasAnswered.Store(true)
			return nil
		} else if tries == 1 {
			failingSince = time.Now()
		}
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("aborted: %w", context.Cause(ctx))
		case !b.mayPass(err), !b.hasAnswered.Load() && tries == strangerTries,
			time.Since(failingSince) >= max(Patience, limit):
			return err
		}
		sleep.For(ctx, pause)
	}
}

// mayPass reports whether a later try may succeed. Another program can renew a file of credentials, but not variables.
func (b *bucket) mayPass(err error) bool {
	return errors.Is(err, ErrAway) || errors.Is(err, ErrExpired) && !SecretsAreVariables()
}

// meant turns an error of the store into one of this package.
func (b *bucket) meant(err error) error {
	answer, isAnswer := errors.AsType[minio.ErrorResponse](err)
	if err == nil {
		return nil
	} else if !isAnswer {
		return mark(ErrAway, err)
	}
	about := fmt.Errorf("the bucket %s: %s (%s)", b.name, strings.TrimSuffix(answer.Message, "."), answer.Code)
	switch status, code := answer.StatusCode, answer.Code; {
	case code == "InvalidObjectState":
		return mark(ErrRefused, fmt.Errorf("the object is archived: restore it in the bucket %s first (%s)", b.name,
			code))
	case code == "ExpiredToken", code == "TokenRefreshRequired":
		return mark(ErrExpired, about)
	case status == http.StatusNotFound:
		return mark(fs.ErrNotExist, about)
	// A completion reports its errors with the status 200.
	case status >= 500, status < 300, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests,
		code == "RequestTimeout", code == "IncompleteBody", code == "BadDigest", code == "SlowDown":
		b.hasAnswered.Store(true)
		return mark(ErrAway, about)
	}
	return mark(ErrRefused, about)
}
