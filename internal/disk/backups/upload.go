package backups

import (
	"bytes"
	"context"
	"crypto/md5" // #nosec G501 -- the checksum that every S3-compatible store knows, and Object Lock needs
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// All parts of an upload but the last have the same size, which some stores require. Two parts are in memory.
	minPartBytes = 16 << 20
	maxParts     = 10000
	// slowestUpload is the lowest speed that a try's time limit allows for, in bytes per second.
	slowestUpload = 64 << 10
)

var putOptions = minio.PutObjectOptions{ContentType: "application/octet-stream"}

// bucketUpload implements upload. It sends one part while the caller writes the next. A file that fits in one part
// takes a single request.
type bucketUpload struct {
	ctx       context.Context
	cancel    context.CancelFunc
	bucket    *bucket
	key       string
	partBytes int

	id string // the multipart upload's id; "" before it begins and after it is complete
	// The caller writes into filling, while sending is being uploaded.
	filling   []byte
	sending   []byte
	sent      chan error // receives the result of uploading sending; nil if no part is in flight
	completed []minio.CompletePart
}

// create implements Place. The parts leave room for a file that is a quarter larger than expected.
func (b *bucket) create(ctx context.Context, name string, size int64) (upload, error) {
	ctx, cancel := context.WithCancel(ctx)
	return &bucketUpload{ctx: ctx, cancel: cancel, bucket: b, key: b.key(name),
		partBytes: int(max(minPartBytes, size/maxParts*5/4))}, nil
}

func (u *bucketUpload) Write(b []byte) (written int, _ error) {
	for written < len(b) {
		if len(u.filling) == u.partBytes {
			if err := u.sendNext(); err != nil {
				return written, err
			}
		}
		n := min(len(b)-written, u.partBytes-len(u.filling))
		u.filling, written = append(u.filling, b[written:written+n]...), written+n
	}
	return written, nil
}

// sendNext waits for the previous part, and begins to send the next one.
func (u *bucketUpload) sendNext() error {
	err := u.awaitPart()
	if err == nil && u.id == "" {
		err = u.bucket.retry(u.ctx, requestTimeout, func(ctx context.Context) (err error) {
			u.id, err = u.bucket.NewMultipartUpload(ctx, u.bucket.name, u.key, putOptions)
			return err
		})
	}
	if err != nil {
		return err
	} else if len(u.completed) == maxParts {
		return fmt.Errorf("%s needs more than %d parts: the store is much larger than its learner said", u.key,
			maxParts)
	}
	u.sending, u.filling, u.sent = u.filling, u.sending[:0], make(chan error, 1)
	go func() { u.sent <- u.sendPart() }()
	return nil
}

func (u *bucketUpload) awaitPart() error {
	if u.sent == nil {
		return nil
	}
	err := <-u.sent
	u.sent = nil
	return err
}

func (u *bucketUpload) sendPart() error {
	number := len(u.completed) + 1
	options := minio.PutObjectPartOptions{Md5Base64: checksumOf(u.sending), DisableContentSha256: true}
	return u.bucket.retry(u.ctx, timeToSend(u.sending), func(ctx context.Context) error {
		part, err := u.bucket.PutObjectPart(ctx, u.bucket.name, u.key, u.id, number, bytes.NewReader(u.sending),
			int64(len(u.sending)), options)
		if err == nil {
			u.completed = append(u.completed, minio.CompletePart{PartNumber: number, ETag: part.ETag})
		}
		return err
	})
}

func checksumOf(b []byte) string {
	sum := md5.Sum(b) // #nosec G401 -- see the import
	return base64.StdEncoding.EncodeToString(sum[:])
}

func timeToSend(b []byte) time.Duration {
	return requestTimeout + time.Duration(len(b)/slowestUpload)*time.Second
}

func (u *bucketUpload) commit() error {
	if u.id == "" {
		checksum, options := checksumOf(u.filling), putOptions
		options.DisableContentSha256 = true
		return u.finalize(timeToSend(u.filling), func(ctx context.Context) error {
			_, err := u.bucket.PutObject(ctx, u.bucket.name, u.key, bytes.NewReader(u.filling), int64(len(u.filling)),
				checksum, "", options)
			return err
		})
	}
	if err := u.sendNext(); err != nil {
		return err
	} else if err := u.awaitPart(); err != nil {
		return err
	}
	err := u.finalize(completionTimeout, func(ctx context.Context) error {
		_, err := u.bucket.CompleteMultipartUpload(ctx, u.bucket.name, u.key, u.id, u.completed, putOptions)
		return err
	})
	if err == nil {
		u.id = ""
	}
	return err
}

// finalize sends the request that makes the object visible. A try may succeed although its response is lost, so a retry
// first checks whether the object exists. Reading the file back later shows whether it is ours.
func (u *bucketUpload) finalize(limit time.Duration, request func(context.Context) error) error {
	tries := 0
	return u.bucket.retry(u.ctx, limit, func(ctx context.Context) error {
		if tries++; tries > 1 {
			_, err := u.bucket.StatObject(ctx, u.bucket.name, u.key, minio.StatObjectOptions{})
			if err == nil || errors.Is(u.bucket.translateError(err), ErrUnreachable) {
				return err
			}
		}
		return request(ctx)
	})
}

func (u *bucketUpload) abort() {
	u.cancel()
	if _ = u.awaitPart(); u.id != "" { // the part's error is just the cancellation
		// After a failure, a later Prepare aborts the upload.
		_ = u.bucket.send(context.WithoutCancel(u.ctx), cleanupTimeout, func(ctx context.Context) error {
			return u.bucket.AbortMultipartUpload(ctx, u.bucket.name, u.key, u.id)
		})
		u.id = ""
	}
}
