package backups

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"gopkg.in/ini.v1"
)

// S3 says where S3 is. What is empty comes from the environment, as with AWS's own
// tools: AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_REGION, AWS_DEFAULT_REGION.
type S3 struct {
	Endpoint string // a URL; the default is Amazon's
	Region   string // the default is the bucket's own, which it is asked for
	// Dial, if not nil, opens the connections.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

const (
	amazon = "https://s3.amazonaws.com"
	// abandonedUpload is the age of an upload whose process was probably killed.
	abandonedUpload = 24 * time.Hour

	unset = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not set"
)

// bucket is a place in an S3-compatible store.
type bucket struct {
	minio.Core
	name, prefix string
	transport    *http.Transport
	hasAnswered  atomic.Bool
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
	b := &bucket{name: name, prefix: prefix}
	if _, err := secrets(); err != nil {
		return nil, err
	}
	if b.transport, err = minio.DefaultTransport(u.Scheme == "https"); err != nil {
		return nil, err
	}
	b.transport.ResponseHeaderTimeout = 0 // each try has its own limit
	if s.Dial != nil {
		b.transport.DialContext = s.Dial
	}
	b.Client, err = minio.New(u.Host, &minio.Options{
		Creds:      credentials.New(provider{}),
		Secure:     u.Scheme == "https",
		Region:     cmp.Or(s.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		Transport:  b.transport,
		MaxRetries: 1, // see retry
	})
	if err != nil {
		return nil, wrong("S3 endpoint: %w", err)
	}
	b.SetS3EnableDualstack(strings.Contains(u.Host, ".dualstack.")) // the library's default is on
	return b, nil
}

// provider implements credentials.Provider. It reads the credentials anew for each request, because they may be
// renewed.
type provider struct{}

func (provider) IsExpired() bool { return true }

func (p provider) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return p.Retrieve()
}

func (provider) Retrieve() (credentials.Value, error) {
	found, err := secrets()
	found.SignerType = credentials.SignatureV4
	return found, err
}

// SecretsAreVariables reports whether the credentials come from the environment, where nobody can renew them.
func SecretsAreVariables() bool { return os.Getenv("AWS_ACCESS_KEY_ID") != "" }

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

// Prepare implements Place. The parts of a killed upload cost money, and no list of files shows them. Removing them may
// fail for lack of the right, which must not prevent a backup.
func (b *bucket) Prepare(ctx context.Context) error {
	err := b.retry(ctx, requestTime, func(ctx context.Context) error {
		for o := range b.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.key(nameBegin), MaxKeys: 1}) {
			return o.Err
		}
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	for left := range b.ListIncompleteUploads(ctx, b.name, b.key(nameBegin), true) {
		if left.Err == nil && time.Since(left.Initiated) > abandonedUpload {
			_ = b.AbortMultipartUpload(ctx, b.name, left.Key, left.UploadID)
		}
	}
	return nil
}

// List implements Place.
func (b *bucket) List(ctx context.Context, prefix string) (list []Entry, _ error) {
	folder := strings.TrimSuffix(b.key("x"), "x")
	options := minio.ListObjectsOptions{Prefix: folder + prefix}
	err := b.retry(ctx, requestTime, func(ctx context.Context) error {
		for o := range b.ListObjectsIter(ctx, b.name, options) {
			if o.Err != nil {
				return o.Err
			}
			if name := strings.TrimPrefix(o.Key, folder); !strings.Contains(name, "/") {
				list, options.StartAfter = append(list, Entry{Name: name, Size: o.Size}), o.Key
			}
		}
		return ctx.Err()
	})
	return list, err
}

// Remove implements Place.
func (b *bucket) Remove(ctx context.Context, name string) error {
	return b.retry(ctx, requestTime, func(ctx context.Context) error {
		return b.RemoveObject(ctx, b.name, b.key(name), minio.RemoveObjectOptions{})
	})
}

// Close implements Place.
func (b *bucket) Close() { b.transport.CloseIdleConnections() }

// Address implements Place.
func (b *bucket) Address(name string) string { return scheme + b.name + "/" + b.key(name) }
