package backups_test

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"

	"paxos/internal/disk/backups"
)

func TestInvalidAddressIsRefusedAtOnce(t *testing.T) {
	startMockAWS(t, httptest.NewServer)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "topsecret")
	for _, x := range []struct{ address, endpoint, want string }{
		{"", "", "location is empty"},
		{"gs://bucket", "", "gs:// is not supported"},
		{"s3://", "", "names no bucket"},
		{"s3:///key", "", "names no bucket"},
		{"s3://no_bucket!/key", "", "no_bucket!"},
		{"s3://bucket", "127.0.0.1:9000", "https://HOST"},
		{"s3://bucket", "ftp://127.0.0.1:9000", "https://HOST"},
		{"s3://bucket", "http://id:topsecret@127.0.0.1:9000", "https://HOST"},
		{"s3://bucket", "http://127.0.0.1:9000/bucket", "https://HOST"},
	} {
		_, err := backups.At(x.address, backups.S3{Endpoint: x.endpoint})
		if !errors.Is(err, backups.ErrUsage) || !strings.Contains(err.Error(), x.want) ||
			strings.Contains(err.Error(), "topsecret") {
			t.Errorf("At(%q) with endpoint %q = %v, want ErrUsage with %q", x.address, x.endpoint, err, x.want)
		}
	}
	for _, address := range []string{"s3://bucket", "s3://bucket/prefix/"} {
		if _, err := backups.Open(t.Context(), address, backups.S3{}); !errors.Is(err, backups.ErrUsage) {
			t.Errorf("Open(%s) = %v, want ErrUsage", address, err)
		}
		if _, err := backups.At(address, backups.S3{Endpoint: "http://127.0.0.1:9000/"}); err != nil {
			t.Error(err)
		}
	}
}
