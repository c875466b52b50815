package backups

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/processcreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/minio/minio-go/v7/pkg/credentials"
)

const (
	// noRegion stands for a region that is not set. Amazon's token service accepts this name.
	noRegion = "aws-global"
	// rereadAfter is how long keys without an expiry are used before they are read again. Another program may renew
	// their file.
	rereadAfter = 5 * time.Second
)

// account has the settings that AWS's own tools read from environment variables and files. It implements
// credentials.Provider, and may be used concurrently.
type account struct {
	dial    func(ctx context.Context, network, address string) (net.Conn, error) // may be nil
	loaded  atomic.Pointer[loadedConfig]
	current atomic.Pointer[aws.Credentials]
}

type loadedConfig struct {
	aws.Config
	at time.Time
}

// SecretsAreVariables reports whether the credentials come from the environment, where nobody can renew them.
func SecretsAreVariables() bool { return os.Getenv("AWS_ACCESS_KEY_ID") != "" }

// load reads the settings. It sends no request.
func (a *account) load(ctx context.Context) error {
	// With only one of the two variables, the library would silently use other keys.
	if SecretsAreVariables() != (os.Getenv("AWS_SECRET_ACCESS_KEY") != "") {
		return withKind(ErrCredentials, errors.New("only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY is set"))
	}
	metadata := imds.ClientDisabled
	if strings.EqualFold(os.Getenv("AWS_EC2_METADATA_DISABLED"), "false") {
		metadata = imds.ClientEnabled
	}
	client := awshttp.NewBuildableClient()
	if a.dial != nil {
		client = client.WithTransportOptions(func(t *http.Transport) { t.DialContext = a.dial })
	}
	c, err := config.LoadDefaultConfig(ctx, config.WithEC2IMDSClientEnableState(metadata),
		config.WithDefaultsMode(aws.DefaultsModeLegacy), // the mode auto would ask the metadata service
		config.WithDefaultRegion(noRegion), config.WithHTTPClient(client))
	if err != nil {
		return withKind(ErrCredentials, fmt.Errorf("AWS's settings cannot be read: %w", err))
	}
	if metadata == imds.ClientDisabled && aws.IsCredentialsProvider(c.Credentials, &ec2rolecreds.Provider{}) {
		return withKind(ErrCredentials, fmt.Errorf("there are no credentials: AWS_ACCESS_KEY_ID and "+
			"AWS_SECRET_ACCESS_KEY are not set, and the profile %q has none",
			cmp.Or(os.Getenv("AWS_PROFILE"), "default")))
	}
	a.loaded.Store(&loadedConfig{c, time.Now()})
	return nil
}

// region returns "" if none is set.
func (a *account) region() string { return strings.TrimPrefix(a.loaded.Load().Region, noRegion) }

// endpoint returns the URL that is set for S3, or "". A variable takes precedence over a profile.
func (a *account) endpoint(ctx context.Context) (found string) {
	for _, source := range a.loaded.Load().ConfigSources {
		switch s := source.(type) {
		case config.EnvConfig:
			s3Endpoint, _, _ := s.GetServiceBaseEndpoint(ctx, "S3") // it never fails
			found = cmp.Or(found, s3Endpoint, s.BaseEndpoint)
		case config.SharedConfig:
			s3Endpoint, _, _ := s.GetServiceBaseEndpoint(ctx, "S3") // it never fails
			found = cmp.Or(found, s3Endpoint, s.BaseEndpoint)
		}
	}
	return found
}

// authorities returns the certificate authorities from AWS_CA_BUNDLE, or nil.
func (a *account) authorities() *x509.CertPool {
	return a.loaded.Load().HTTPClient.(*awshttp.BuildableClient).GetTransport().TLSClientConfig.RootCAs
}

// refresh gets the credentials for the next request. Its errors never contain credentials.
func (a *account) refresh(ctx context.Context) error {
	if last := a.current.Load(); last != nil && !last.CanExpire && time.Since(a.loaded.Load().at) >= rereadAfter {
		if err := a.load(ctx); err != nil {
			return withKind(ErrUnreachable, err) // the file may be half written
		}
	}
	found, err := a.loaded.Load().Credentials.Retrieve(ctx)
	switch {
	case err == nil:
		a.current.Store(&found)
		return nil
	case errors.As(err, new(*processcreds.ProviderError)): // its text may have the program's output
		return withKind(ErrCredentials, errors.New("the profile's credential_process has failed"))
	case ctx.Err() != nil, errors.As(err, new(*url.Error)), a.current.Load() != nil:
		return withKind(ErrUnreachable, fmt.Errorf("getting credentials: %w", err))
	}
	return withKind(ErrCredentials, fmt.Errorf("getting credentials: %w", err))
}

// IsExpired always reports true, so that minio calls Retrieve for each request.
func (*account) IsExpired() bool { return true }

func (a *account) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return a.Retrieve()
}

// Retrieve returns the credentials of the last refresh.
func (a *account) Retrieve() (credentials.Value, error) {
	c := cmp.Or(a.current.Load(), &aws.Credentials{})
	return credentials.Value{AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey,
		SessionToken: c.SessionToken, SignerType: credentials.SignatureV4}, nil
}
