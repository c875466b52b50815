package backups_test

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"paxos/internal/disk/backups"
	"paxos/test/support/testutil"
)

// mockAWS mocks a bucket, the token service, a container's agent and an instance's metadata service, on loopback.
type mockAWS struct {
	*httptest.Server
	lastAccessKey    atomic.Value // the access key that signed the last request to the bucket
	metadataRequests atomic.Int64 // requests to the metadata service
}

func (c *mockAWS) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const keys = `{"Code":"Success","AccessKeyId":%q,"SecretAccessKey":"s","Token":"t","Expiration":"2999-01-01T00:00:00Z"}`
	switch action := r.FormValue("Action"); {
	case action != "":
		fmt.Fprintf(w, "<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%[1]s</AccessKeyId><SecretAccessKey>s"+
			"</SecretAccessKey><SessionToken>t</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>"+
			"</Credentials></%[1]sResult></%[1]sResponse>", action)
	case r.URL.Path == "/container":
		fmt.Fprintf(w, keys, "container")
	case strings.HasSuffix(r.URL.Path, "/security-credentials/role"):
		fmt.Fprintf(w, keys, "instance")
	case strings.HasPrefix(r.URL.Path, "/latest/"):
		c.metadataRequests.Add(1)
		w.Header().Set("X-Aws-Ec2-Metadata-Token-Ttl-Seconds", "60")
		fmt.Fprint(w, "role")
	default:
		_, signer, _ := strings.Cut(r.Header.Get("Authorization"), "Credential=")
		signer, _, _ = strings.Cut(signer, "/")
		c.lastAccessKey.Store(signer)
		fmt.Fprint(w, "<ListBucketResult></ListBucketResult>")
	}
}

// startMockAWS starts a mock, and points all AWS endpoints and files at it and at a temporary home directory, which it
// returns.
func startMockAWS(t *testing.T, start func(http.Handler) *httptest.Server) (_ *mockAWS, home string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	c, home := &mockAWS{}, t.TempDir()
	c.Server = start(c)
	t.Cleanup(c.Close)
	for name, value := range map[string]string{"HOME": home, "AWS_ENDPOINT_URL": c.URL, "AWS_REGION": "us-east-1",
		"AWS_ENDPOINT_URL_STS": c.URL, "AWS_EC2_METADATA_SERVICE_ENDPOINT": c.URL,
		"AWS_CONFIG_FILE":             filepath.Join(home, "config"),
		"AWS_SHARED_CREDENTIALS_FILE": filepath.Join(home, "credentials")} {
		t.Setenv(name, value)
	}
	return c, home
}

// listOnce lists the bucket. It fails the test if the code dials any address but the mock's.
func (c *mockAWS) listOnce(t *testing.T) error {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if address != c.Listener.Addr().String() {
			t.Errorf("the client dialed %s, want only the mock", address)
			return nil, net.ErrClosed
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}
	p, err := backups.At("s3://bucket", backups.S3{Dial: dial})
	if err == nil {
		defer p.Close()
		_, err = p.List(t.Context(), "")
	}
	return err
}

const profiles = `[prod]
aws_access_key_id = admin
aws_secret_access_key = topsecret
[prod.backup]
aws_access_key_id = backup
aws_secret_access_key = topsecret
[prod.readonly]
role_arn = arn:aws:iam::1:role/readonly
source_profile = prod
[broken]
credential_process = echo topsecret
`

// Each case sets environment variables. want is the access key that must sign the request, or a part of the expected
// error. The mock names each key that it issues after its source.
func TestCredentialsComeOnlyFromTheRequestedSource(t *testing.T) {
	for settings, want := range map[string]string{
		"":                                "there are no credentials",
		"AWS_DEFAULTS_MODE=auto":          "there are no credentials",
		"AWS_SECRET_ACCESS_KEY=topsecret": "only one of",
		"AWS_PROFILE=prod.backup":         "backup",
		"AWS_PROFILE=prod.readonly":       "AssumeRole",
		"AWS_PROFILE=prod.typo":           "prod.typo",
		"AWS_PROFILE=broken":              "credential_process has failed",
		"AWS_EC2_METADATA_DISABLED=false": "instance",
		"AWS_CONTAINER_CREDENTIALS_FULL_URI=MOCK/container":                               "container",
		"AWS_PROFILE=prod AWS_ACCESS_KEY_ID=variable AWS_SECRET_ACCESS_KEY=topsecret":     "variable",
		"AWS_WEB_IDENTITY_TOKEN_FILE=HOME/credentials AWS_ROLE_ARN=arn:aws:iam::1:role/r": "AssumeRoleWithWebIdentity",
	} {
		t.Run(want, func(t *testing.T) {
			c, home := startMockAWS(t, httptest.NewServer)
			testutil.Must(t, os.WriteFile(filepath.Join(home, "credentials"), []byte(profiles), 0o600))
			for setting := range strings.FieldsSeq(strings.NewReplacer("MOCK", c.URL, "HOME", home).Replace(settings)) {
				name, value, _ := strings.Cut(setting, "=")
				t.Setenv(name, value)
			}
			if err := c.listOnce(t); err == nil && c.lastAccessKey.Load() != want {
				t.Errorf("request signed with key %q, want %q", c.lastAccessKey.Load(), want)
			} else if err != nil && (!errors.Is(err, backups.ErrCredentials) || !strings.Contains(err.Error(), want) ||
				strings.Contains(err.Error(), "topsecret")) {
				t.Error(err)
			}
			if (c.metadataRequests.Load() > 0) != (want == "instance") {
				t.Errorf("%d requests to the metadata service, want some only if it is enabled",
					c.metadataRequests.Load())
			}
		})
	}
}

func TestPrivateAuthorityIsTrustedIfNamed(t *testing.T) {
	c, home := startMockAWS(t, httptest.NewTLSServer)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	if err := c.listOnce(t); err == nil || !strings.Contains(err.Error(), "AWS_CA_BUNDLE") {
		t.Error(err)
	}
	file := filepath.Join(home, "ca.crt")
	t.Setenv("AWS_CA_BUNDLE", file)
	testutil.Must(t, os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Certificate().Raw}),
		0o600), c.listOnce(t))
}
