package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"gopkg.in/ini.v1"

	"paxos/internal/disk/scratch"
)

// S3 says where S3 is. What is empty comes from the environment, as with AWS's own
// tools: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION, AWS_DEFAULT_REGION.
type S3 struct {
	Endpoint string // a URL; the default is Amazon's
	Region   string // the default is the bucket's own, which it is asked for
}

const (
	amazon = "https://s3.amazonaws.com"
	// tries is how often a request is sent before its failure is told.
	tries = 3

	unset = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not set"
)

// bucket is a place in an S3-compatible store.
type bucket struct {
	*minio.Client
	name, prefix string
}

// bucket gives a place. The credentials are read now; none of them gets into an error.
func (s S3) bucket(name, prefix string) (*bucket, error) {
	endpoint := cmp.Or(s.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), amazon)
	u, err := url.Parse(endpoint)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil ||
		strings.Trim(u.Path, "/")+u.RawQuery+u.Fragment != "" {
		// It is not repeated: it may have a password.
		return nil, wrong("the S3 endpoint is not of the form https://HOST or https://HOST:PORT")
	}
	if err := s3utils.CheckValidBucketName(name); err != nil {
		return nil, wrong("the bucket %q: %w", name, err)
	}
	given, err := secrets()
	if err != nil {
		return nil, err
	}
	client, err := minio.New(u.Host, &minio.Options{
		Creds:      credentials.NewStaticV4(given.AccessKeyID, given.SecretAccessKey, given.SessionToken),
		Secure:     u.Scheme == "https",
		Region:     cmp.Or(s.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		MaxRetries: tries,
	})
	if err != nil {
		return nil, wrong("S3 endpoint: %w", err)
	}
	client.SetS3EnableDualstack(strings.Contains(u.Host, ".dualstack.")) // the library's default is on
	return &bucket{client, name, prefix}, nil
}

// secrets finds the credentials in the environment, else in the shared credentials file.
// Nothing else is asked for them, and no address of a cloud.
func secrets() (credentials.Value, error) {
	given := credentials.Value{
		AccessKeyID:     os.Getenv("AWS_ACCESS_KEY_ID"),
		SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"),
		SessionToken:    os.Getenv("AWS_SESSION_TOKEN"),
	}
	switch id, secret := given.AccessKeyID != "", given.SecretAccessKey != ""; {
	case id && secret:
		return given, nil
	case id || secret:
		return given, wrong("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set")
	}
	file := os.Getenv("AWS_SHARED_CREDENTIALS_FILE")
	if home, err := os.UserHomeDir(); err == nil && file == "" {
		file = filepath.Join(home, ".aws", "credentials")
	}
	profile := cmp.Or(os.Getenv("AWS_PROFILE"), "default")
	if file == "" {
		return given, wrong("there are no credentials: %s", unset)
	}
	text, err := os.ReadFile(file) // #nosec G703 -- the operator names it
	if err != nil {
		return given, wrong("there are no credentials: %s, and %w", unset, err)
	}
	return secretsOfProfile(text, file, profile)
}

// secretsOfProfile reads the keys in a shared credentials file. minio-go's own reader would also run the program of
// credential_process, and ask a portal for single sign-on.
func secretsOfProfile(text []byte, file, profile string) (found credentials.Value, _ error) {
	profiles, err := ini.Load(text)
	if err != nil { // its text is the line, which may have a secret
		return found, wrong("%s is not a credentials file: a line is neither [profile] nor name = value", file)
	}
	keys := profiles.Section(profile)
	found.AccessKeyID = keys.Key("aws_access_key_id").String()
	found.SecretAccessKey = keys.Key("aws_secret_access_key").String()
	found.SessionToken = keys.Key("aws_session_token").String()
	if found.AccessKeyID == "" || found.SecretAccessKey == "" {
		return found, wrong("the profile %q in %s has no aws_access_key_id with an aws_secret_access_key; "+
			"credential_process, single sign-on and roles are not used, and aws configure export-credentials "+
			"--format env turns them into variables", profile, file)
	}
	return found, nil
}

func (b *bucket) key(name string) string { return path.Join(b.prefix, name) }

// aside implements Place.
func (b *bucket) aside() (string, error) {
	dir, err := scratch.Dir(0)
	if err != nil {
		return "", fmt.Errorf("%w; %s", err, scratch.Hint)
	}
	return dir, nil
}

// put implements Place: an upload has no name before it is whole.
func (b *bucket) put(ctx context.Context, name string, d *Draft) error {
	b.tidy(ctx)
	_, err := b.PutObject(ctx, b.name, b.key(name), d.file, d.size, minio.PutObjectOptions{
		ContentType:    "application/octet-stream",
		Progress:       progress(d.moves),
		SendContentMd5: true, // Object Lock needs a checksum, and every store knows this one
	})
	return b.meant(err)
}

// progress is told how much was sent, by way of being read.
type progress func(bytes int)

// Read implements io.Reader.
func (p progress) Read(b []byte) (int, error) { p(len(b)); return len(b), nil }

// tidy removes the parts of uploads whose process was killed: they cost room, and no
// list of files shows them. That it fails, for want of the right perhaps, is no matter
// for a new backup.
func (b *bucket) tidy(ctx context.Context) {
	for left := range b.ListIncompleteUploads(ctx, b.name, b.key(nameBegin), true) {
		if left.Err == nil && time.Since(left.Initiated) > 24*abandoned {
			_ = b.RemoveIncompleteUpload(ctx, b.name, left.Key)
		}
	}
}

// List implements Place.
func (b *bucket) List(ctx context.Context, prefix string) ([]Entry, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var list []Entry
	begin := strings.TrimSuffix(b.key("x"), "x")
	for o := range b.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: begin + prefix}) {
		if o.Err != nil {
			return nil, b.meant(o.Err)
		}
		if name := strings.TrimPrefix(o.Key, begin); !strings.Contains(name, "/") {
			list = append(list, Entry{name, o.Size})
		}
	}
	return list, nil
}

// Open implements Place.
func (b *bucket) Open(ctx context.Context, name string) (*File, error) {
	o, err := b.GetObject(ctx, b.name, b.key(name), minio.GetObjectOptions{})
	if err != nil {
		return nil, b.meant(err)
	}
	info, err := o.Stat()
	if err != nil {
		_ = o.Close()
		return nil, b.meant(err)
	}
	return &File{meaning{b, o}, meaning{b, o}, o, info.Size}, nil
}

// Remove implements Place.
func (b *bucket) Remove(ctx context.Context, name string) error {
	return b.meant(b.RemoveObject(ctx, b.name, b.key(name), minio.RemoveObjectOptions{}))
}

// Address implements Place.
func (b *bucket) Address(name string) string { return scheme + b.name + "/" + b.key(name) }

// meant gives an error of the store the meaning that this package has for it.
func (b *bucket) meant(err error) error {
	if err == nil {
		return nil
	}
	var answer minio.ErrorResponse
	if !errors.As(err, &answer) {
		return mark(ErrAway, err)
	}
	about := fmt.Errorf("the bucket %s: %s (%s)", b.name, strings.TrimSuffix(answer.Message, "."), answer.Code)
	switch status := answer.StatusCode; {
	case answer.Code == "InvalidObjectState":
		return mark(ErrRefused, fmt.Errorf("the object is archived: restore it in the bucket %s first (%s)", b.name,
			answer.Code))
	case status == http.StatusNotFound:
		return mark(fs.ErrNotExist, about)
	case status == http.StatusRequestTimeout, status == http.StatusTooManyRequests, status >= 500:
		return mark(ErrAway, about)
	}
	return mark(ErrRefused, about)
}

// meaning is a reader of an object whose errors are meant.
type meaning struct {
	b    *bucket
	from *minio.Object
}

// Read implements io.Reader.
func (m meaning) Read(p []byte) (int, error) {
	return m.result(m.from.Read(p))
}

// ReadAt implements io.ReaderAt.
func (m meaning) ReadAt(p []byte, at int64) (int, error) { return m.result(m.from.ReadAt(p, at)) }

func (m meaning) result(n int, err error) (int, error) {
	if err != nil && !errors.Is(err, io.EOF) {
		err = m.b.meant(err)
	}
	return n, err
}
