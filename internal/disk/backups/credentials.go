package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// rereadAfter is how long keys without an expiry are used before they are read again. Another program may renew
	// their file.
	rereadAfter = 5 * time.Second
	// retrievalTimeout limits one retrieval of credentials. It is what AWS's library allows a credential_process.
	retrievalTimeout = processcreds.DefaultTimeout
	// sourceTimeout limits one request to a service that issues credentials.
	sourceTimeout = 20 * time.Second

	processSource = "the profile's credential_process"
)

// sourceNames maps the operations of AWS's library to their services. All other operations belong to a sign-in.
var sourceNames = map[string]string{
	"AssumeRole":                "the token service",
	"AssumeRoleWithWebIdentity": "the token service",
	"GetCredentials":            "the service for the container's credentials",
	"GetMetadata":               "the instance's metadata service",
	"getToken":                  "the instance's metadata service",
}

// SourceError means that the source of credentials has issued none, but may do so later. It says nothing about the
// bucket. It matches ErrUnreachable.
type SourceError struct {
	Source string // such as "the token service at HOST"
	Err    error
}

// Error implements error.
func (e *SourceError) Error() string { return e.Source + ": " + e.Err.Error() }

// Unwrap returns the kind and the cause.
func (e *SourceError) Unwrap() []error { return []error{ErrUnreachable, e.Err} }

// silenceError says how long a source of credentials was awaited in vain.
type silenceError time.Duration

// Error implements error.
func (e silenceError) Error() string {
	return fmt.Sprintf("no answer within %v", time.Duration(e).Round(time.Second))
}

// issuedKeys is the result of one retrieval.
type issuedKeys struct {
	aws.Credentials
	at        time.Time
	isRefused bool
}

// isUsable reports whether k, which may be nil, can sign the next request. A credential_process may ask its user for a
// code, so the age of its keys is not a reason to run it again.
func (k *issuedKeys) isUsable() bool {
	return k != nil && !k.isRefused && !k.Expired() &&
		(k.CanExpire || k.Source == processcreds.ProviderName || time.Since(k.at) < rereadAfter)
}

// keys returns the credentials for the next request. Concurrent callers share one retrieval, which goes on if ctx ends.
// The errors never contain credentials.
func (a *account) keys(ctx context.Context) (*issuedKeys, error) {
	if k := a.current.Load(); k.isUsable() {
		return k, nil
	}
	begun := time.Now()
	select {
	case result := <-a.retrievals.DoChan("", func() (any, error) { return a.retrieve() }):
		return result.Val.(*issuedKeys), result.Err
	case <-ctx.Done():
		return nil, &SourceError{a.source(), silenceError(time.Since(begun))}
	}
}

// retrieve asks the source of credentials, unless another retrieval has just done so.
func (a *account) retrieve() (*issuedKeys, error) {
	last := a.current.Load()
	if last.isUsable() {
		return last, nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(a.timeout, retrievalTimeout))
	defer cancel()
	defer a.awaited.Store(nil)
	// New settings have a new cache. The old cache may hold refused keys, or wait for good: the library kills only the
	// shell of a credential_process, and then waits for the output of that shell's children.
	if a.hasFailed || last != nil && (last.isRefused || !last.CanExpire) {
		if err := a.load(ctx); err != nil {
			return nil, withKind(ErrUnreachable, err) // the file may be half written
		}
	}
	provider := a.loaded.Load().Credentials
	if p, ok := provider.(aws.CredentialProviderSource); ok &&
		slices.Contains(p.ProviderSources(), aws.CredentialSourceProcess) {
		a.awaited.Store(new(processSource))
	}
	begun := time.Now()
	found, err := provider.Retrieve(ctx)
	a.hasFailed = err != nil
	switch {
	case err == nil:
		k := &issuedKeys{Credentials: found, at: time.Now()}
		a.current.Store(k)
		return k, nil
	case ctx.Err() != nil:
		return nil, &SourceError{a.source(), silenceError(time.Since(begun))}
	}
	return nil, a.translateError(err)
}

// source names what the running retrieval has asked last.
func (a *account) source() string { return *cmp.Or(a.awaited.Load(), new("the source of credentials")) }

// translateError translates the error of a retrieval. A source that has issued keys before is expected to recover.
func (a *account) translateError(err error) error {
	if silence, ok := errors.AsType[silenceError](err); ok {
		return &SourceError{a.source(), silence}
	}
	retryables := append(retry.IsErrorRetryables{
		retry.RetryableHTTPStatusCode{Codes: map[int]struct{}{http.StatusTooManyRequests: {}}},
	}, retry.DefaultRetryables...)
	switch {
	case errors.As(err, new(*processcreds.ProviderError)): // its text may have the program's output
		return withKind(ErrCredentials, errors.New(processSource+" has failed"))
	case a.current.Load() != nil, errors.As(err, new(*url.Error)), errors.Is(err, context.DeadlineExceeded),
		retryables.IsErrorRetryable(err).Bool():
		return &SourceError{a.source(), err}
	}
	return withKind(ErrCredentials, fmt.Errorf("%s: %w", a.source(), err))
}

// limitRequests gives each request of AWS's library a time limit, and records whom it asks. A caller's context cannot
// do that, because the library's cache detaches a retrieval from it. The library does not retry a silenceError.
func (a *account) limitRequests(stack *middleware.Stack) error {
	name := cmp.Or(sourceNames[stack.ID()], "the sign-in service")
	limit := func(ctx context.Context, in middleware.DeserializeInput, next middleware.DeserializeHandler) (
		middleware.DeserializeOutput, middleware.Metadata, error) {
		a.awaited.Store(new(name + " at " + in.Request.(*smithyhttp.Request).URL.Host))
		ctx, cancel := context.WithTimeoutCause(ctx, sourceTimeout, silenceError(sourceTimeout))
		defer cancel()
		out, metadata, err := next.HandleDeserialize(ctx, in)
		if err != nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		return out, metadata, err
	}
	return stack.Deserialize.Add(middleware.DeserializeMiddlewareFunc("limitRequests", limit), middleware.Before)
}

// dropIfRefused reports whether the bucket's error may be cured by other keys than k. If so, the next request retrieves
// keys anew. A denial counts only for keys that would not expire by themselves.
func (a *account) dropIfRefused(k *issuedKeys, err error) bool {
	if !errors.Is(err, ErrExpired) && (!errors.Is(err, errDenied) || k.CanExpire) {
		return false
	}
	a.current.CompareAndSwap(k, &issuedKeys{Credentials: k.Credentials, isRefused: true})
	return true
}

// IsExpired always reports true, so that minio calls Retrieve for each request.
func (*account) IsExpired() bool { return true }

func (a *account) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return a.Retrieve()
}

// Retrieve returns the credentials of the last retrieval. It never waits.
func (a *account) Retrieve() (credentials.Value, error) {
	c := cmp.Or(a.current.Load(), &issuedKeys{})
	return credentials.Value{AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey,
		SessionToken: c.SessionToken, SignerType: credentials.SignatureV4}, nil
}
