package backups

import (
	"context"
	"errors"
	"io"
	"strconv"
	"strings"

	"github.com/minio/minio-go/v7"
)

// download reads an object. After a failure it resumes at its offset, provided that the object has not changed.
type download struct {
	ctx    context.Context
	bucket *bucket
	key    string
	info   minio.ObjectInfo

	offset    int64
	body      io.Reader // the bytes from offset on, or nil
	closeBody func()    // ends the request that body belongs to
}

// Open implements Place. It sends a GET and no HEAD, because the response to a refused HEAD has no reason.
func (b *bucket) Open(ctx context.Context, name string) (*File, error) {
	d := &download{ctx: ctx, bucket: b, key: b.key(name), closeBody: func() {}}
	if err := b.retry(ctx, requestTimeout, d.request); err != nil {
		return nil, err
	}
	return &File{d, d, d, d.info.Size}, nil
}

// Peek implements Place. It asks for two bytes, because a store bills all that it has begun to send.
func (b *bucket) Peek(ctx context.Context, name string) (*File, error) {
	d := &download{ctx: ctx, bucket: b, key: b.key(name), closeBody: func() {}}
	err := b.retry(ctx, requestTimeout, func(ctx context.Context) error {
		body, info, header, err := b.GetObject(ctx, b.name, d.key, d.options(0, 1))
		if err != nil {
			return err
		}
		if _, size, isPart := strings.Cut(header.Get("Content-Range"), "/"); isPart {
			_, _ = io.Copy(io.Discard, body) // so that the connection can be used again
			info.Size, err = strconv.ParseInt(size, 10, 64)
		}
		d.info = info
		return errors.Join(err, body.Close())
	})
	if err != nil && !errors.Is(err, errNoSuchRange) { // an empty object has no range
		return nil, err
	}
	return &File{d, d, d, d.info.Size}, nil
}

// request asks for the bytes from d.offset on. tryCtx limits only the wait for the response's header, not the reading
// of its body.
func (d *download) request(tryCtx context.Context) error {
	ctx, cancel := context.WithCancel(d.ctx)
	defer context.AfterFunc(tryCtx, cancel)()
	body, info, _, err := d.bucket.GetObject(ctx, d.bucket.name, d.key, d.options(d.offset, 0))
	if err != nil {
		cancel()
		return err
	}
	if d.body, d.closeBody = body, func() { _ = body.Close(); cancel() }; d.offset == 0 {
		d.info = info
	}
	return nil
}

// options asks for the bytes from first to last. A last of 0 means the end of the object.
func (d *download) options(first, last int64) (o minio.GetObjectOptions) {
	if first > 0 || last > 0 {
		_ = o.SetRange(first, last) // the range is valid
	}
	if d.info.ETag != "" {
		_ = o.SetMatchETag(d.info.ETag) // the ETag is not empty
	}
	return o
}

func (d *download) Read(p []byte) (n int, _ error) {
	if d.offset >= d.info.Size {
		return 0, io.EOF
	}
	err := d.bucket.retry(d.ctx, requestTimeout, func(tryCtx context.Context) (err error) {
		if d.body == nil {
			if err := d.request(tryCtx); err != nil {
				return err
			}
		}
		defer context.AfterFunc(tryCtx, d.closeBody)()
		if n, err = d.body.Read(p); err != nil {
			_ = d.Close()
		}
		if d.offset += int64(n); n > 0 {
			return nil
		} else if errors.Is(err, io.EOF) {
			return io.ErrUnexpectedEOF
		}
		return err
	})
	return n, err
}

func (d *download) ReadAt(p []byte, at int64) (int, error) {
	n := int(max(0, min(int64(len(p)), d.info.Size-at)))
	if n > 0 {
		err := d.bucket.retry(d.ctx, requestTimeout, func(ctx context.Context) error {
			body, _, _, err := d.bucket.GetObject(ctx, d.bucket.name, d.key, d.options(at, at+int64(n)-1))
			if err != nil {
				return err
			}
			defer body.Close()
			_, err = io.ReadFull(body, p[:n])
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	if n < len(p) {
		return n, io.EOF
	}
	return n, nil
}

func (d *download) Close() error {
	d.closeBody()
	d.body = nil
	return nil
}
