package backups

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/smithy-go/middleware"
	"golang.org/x/sync/singleflight"
)

// noRegion stands for a region that is not set. Amazon's token service accepts this name.
const noRegion = "aws-global"

// account has the settings that AWS's own tools read from environment variables and files, and the credentials that
// these lead to. It implements credentials.Provider, and may be used concurrently.
type account struct {
	dial    func(ctx context.Context, network, address string) (net.Conn, error) // may be nil
	timeout time.Duration                                                        // 0 means retrievalTimeout
	loaded  atomic.Pointer[aws.Config]
	current atomic.Pointer[issuedKeys] // nil until a retrieval succeeds

	retrievals singleflight.Group
	awaited    atomic.Pointer[string] // the source that the running retrieval has asked last, or nil
	hasFailed  bool                   // whether the last retrieval failed; only the running retrieval uses it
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
	client := awshttp.NewBuildableClient().WithTransportOptions(func(t *http.Transport) {
		t.DisableKeepAlives = true // HTTP/2 would send the next try over the same dead connection
		if a.dial != nil {
			t.DialContext = a.dial
		}
	})
	c, err := config.LoadDefaultConfig(ctx, config.WithEC2IMDSClientEnableState(metadata),
		config.WithDefaultsMode(aws.DefaultsModeLegacy), // the mode auto would ask the metadata service
		config.WithDefaultRegion(noRegion), config.WithHTTPClient(client),
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) { o.HTTPClient = client }),
		config.WithAPIOptions([]func(*middleware.Stack) error{a.limitRequests}))
	if err != nil {
		return withKind(ErrCredentials, fmt.Errorf("AWS's settings cannot be read: %w", err))
	}
	if metadata == imds.ClientDisabled && aws.IsCredentialsProvider(c.Credentials, &ec2rolecreds.Provider{}) {
		return withKind(ErrCredentials, fmt.Errorf("there are no credentials: AWS_ACCESS_KEY_ID and "+
			"AWS_SECRET_ACCESS_KEY are not set, and the profile %q has none",
			cmp.Or(os.Getenv("AWS_PROFILE"), "default")))
	}
	a.loaded.Store(&c)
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
