package backups

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// S3 says how to reach S3. Empty fields are taken from the variables and files of AWS's own tools.
type S3 struct {
	Endpoint string // a URL; the default is Amazon's
	Region   string // by default, the bucket is asked for its region
	// Dial, if not nil, opens the connections.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Timeout, if not 0, limits each request with all its tries.
	Timeout time.Duration
	// Waiting, if not nil, is called every few seconds while a request has not succeeded. last is the error of the last
	// try, or nil. It is a *SourceError while credentials are awaited. Calls for different requests may overlap.
	Waiting func(waited time.Duration, last error)
}

const (
	amazonEndpoint = "https://s3.amazonaws.com"
	// abandonedUploadAge is the age at which an upload's process was probably killed.
	abandonedUploadAge = 24 * time.Hour
)

// bucket implements Place, a location for backups, in an S3-compatible store.
type bucket struct {
	minio.Core
	S3
	name, prefix string
	account      account
	transport    *http.Transport
	hasAnswered  atomic.Bool
	clock        atomic.Pointer[ClockReading]
}

// bucket returns the Place for the files under a prefix in the named bucket. It sends no request.
func (s S3) bucket(name, prefix string) (*bucket, error) {
	if err := s3utils.CheckValidBucketName(name); err != nil {
		return nil, usageErrorf("the bucket %q: %w", name, err)
	}
	b, ctx := &bucket{S3: s, name: name, prefix: prefix, account: account{dial: s.Dial}}, context.Background()
	if err := b.account.load(ctx); err != nil {
		return nil, err
	}
	u, err := url.Parse(cmp.Or(s.Endpoint, b.account.endpoint(ctx), amazonEndpoint))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil ||
		strings.Trim(u.Path, "/")+u.RawQuery+u.Fragment != "" {
		// The error omits the URL, which may contain a password.
		return nil, usageErrorf("the S3 endpoint is not of the form https://HOST or https://HOST:PORT")
	}
	isSecure := u.Scheme == "https"
	if b.transport, err = minio.DefaultTransport(isSecure); err != nil {
		return nil, err
	}
	b.transport.ResponseHeaderTimeout = 0 // each try has its own limit
	if pool := b.account.authorities(); pool != nil && isSecure {
		b.transport.TLSClientConfig.RootCAs = pool
	}
	if s.Dial != nil {
		b.transport.DialContext = s.Dial
	}
	b.Client, err = minio.New(u.Host, &minio.Options{
		Creds:      credentials.New(&b.account),
		Secure:     isSecure,
		Region:     cmp.Or(s.Region, b.account.region()),
		Transport:  b,
		MaxRetries: 1, // bucket.retry repeats requests itself
	})
	if err != nil {
		return nil, usageErrorf("S3 endpoint: %w", err)
	}
	b.SetS3EnableDualstack(strings.Contains(u.Host, ".dualstack.")) // the library's default is on
	return b, nil
}

// RoundTrip implements http.RoundTripper. It records that the store has answered, and the store's clock.
func (b *bucket) RoundTrip(r *http.Request) (*http.Response, error) {
	asked := time.Now()
	response, err := b.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	b.hasAnswered.Store(true)
	if date, err := http.ParseTime(response.Header.Get("Date")); err == nil {
		b.clock.Store(&ClockReading{Date: date, Asked: asked, Arrived: time.Now()})
	}
	return response, nil
}

// Clock implements Place. It returns the store's time, from the Date header of its latest response.
func (b *bucket) Clock() ClockReading { return *cmp.Or(b.clock.Load(), &ClockReading{}) }

func (b *bucket) key(name string) string { return path.Join(b.prefix, name) }

// Prepare implements Place. It aborts abandoned multipart uploads, whose parts cost money and appear in no listing. It
// ignores a failure to do so, because lacking that right must not prevent a backup.
func (b *bucket) Prepare(ctx context.Context) error {
	if err := b.retry(ctx, requestTimeout, b.listOne); err != nil {
		return err
	}
	_ = b.send(ctx, waitingInterval, b.abortAbandonedUploads)
	return nil
}

func (b *bucket) abortAbandonedUploads(ctx context.Context) (err error) {
	for upload := range b.ListIncompleteUploads(ctx, b.name, b.key(namePrefix), true) {
		if upload.Err == nil && time.Since(upload.Initiated) > abandonedUploadAge {
			err = errors.Join(err, b.AbortMultipartUpload(ctx, b.name, upload.Key, upload.UploadID))
		}
	}
	return err
}

func (b *bucket) listOne(ctx context.Context) error {
	for o := range b.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.key(namePrefix), MaxKeys: 1}) {
		return o.Err
	}
	return ctx.Err()
}

// Answers implements Place. It reports whether a single attempt to list the bucket succeeds.
func (b *bucket) Answers(ctx context.Context) bool {
	return b.try(ctx, waitingInterval, b.listOne) == nil
}

// listPageSize is the number of keys in a page of S3's listing. Each page has its own time limit.
const listPageSize = 1000

// List implements Place.
func (b *bucket) List(ctx context.Context, prefix string) (list []Entry, err error) {
	folder := strings.TrimSuffix(b.key("x"), "x")
	options := minio.ListObjectsOptions{Prefix: folder + prefix}
	for listed := listPageSize; listed == listPageSize && err == nil; {
		err = b.retry(ctx, requestTimeout, func(ctx context.Context) error {
			listed = 0
			for o := range b.ListObjectsIter(ctx, b.name, options) {
				if o.Err != nil {
					return o.Err
				}
				if name := strings.TrimPrefix(o.Key, folder); !strings.Contains(name, "/") {
					isCold := o.StorageClass == "GLACIER" || o.StorageClass == "DEEP_ARCHIVE"
					list = append(list, Entry{Name: name, Size: o.Size, Cold: isCold})
				}
				if options.StartAfter, listed = o.Key, listed+1; listed == listPageSize {
					break
				}
			}
			return ctx.Err()
		})
	}
	return list, err
}

// Remove implements Place.
func (b *bucket) Remove(ctx context.Context, name string) error {
	err := b.retry(ctx, requestTimeout, func(ctx context.Context) error {
		return b.RemoveObject(ctx, b.name, b.key(name), minio.RemoveObjectOptions{})
	})
	if errors.Is(err, fs.ErrNotExist) && !errors.Is(err, errNoBucket) { // Google's store answers 404 for a missing file
		return nil
	}
	return err
}

// Close implements Place.
func (b *bucket) Close() { b.transport.CloseIdleConnections() }

// Address implements Place.
func (b *bucket) Address(name string) string { return scheme + b.name + "/" + b.key(name) }
