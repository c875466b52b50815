package backups_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"paxos/internal/disk/backups"
	"paxos/test/support/testutil"
)

// nobody takes everything out of the environment that tells who the user is.
func nobody(t *testing.T) (home string) {
	t.Helper()
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN", "AWS_PROFILE",
		"AWS_SHARED_CREDENTIALS_FILE",
		"AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", "AWS_REGION", "AWS_DEFAULT_REGION"} {
		t.Setenv(name, "")
	}
	home = t.TempDir()
	t.Setenv("HOME", home)
	return home
}

func TestWhatIsWrongWithAnAddressIsSaidAtOnce(t *testing.T) {
	nobody(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "topsecret")
	for _, x := range []struct{ address, endpoint, says string }{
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
		if !errors.Is(err, backups.ErrUsage) || !strings.Contains(err.Error(), x.says) ||
			strings.Contains(err.Error(), "topsecret") {
			t.Errorf("%q at %q: %v", x.address, x.endpoint, err)
		}
	}
	for _, address := range []string{"s3://bucket", "s3://bucket/prefix/"} {
		if _, err := backups.Open(t.Context(), address, backups.S3{}); !errors.Is(err, backups.ErrUsage) {
			t.Errorf("%s is opened as a backup: %v", address, err)
		}
		if _, err := backups.At(address, backups.S3{Endpoint: "http://127.0.0.1:9000/"}); err != nil {
			t.Error(err)
		}
	}
}

func TestCredentialsComeFromTheEnvironmentOrTheFile(t *testing.T) {
	home := nobody(t)
	at := func() error {
		_, err := backups.At("s3://bucket", backups.S3{})
		return err
	}
	wants := func(what, says string) {
		t.Helper()
		err := at()
		if says == "" && err != nil || says != "" && (!errors.Is(err, backups.ErrUsage) ||
			!strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "topsecret")) {
			t.Errorf("%s: %v", what, err)
		}
	}
	wants("nothing", filepath.Join(home, ".aws", "credentials"))
	write := func(path, text string) {
		t.Helper()
		testutil.Must(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600))
	}
	file := filepath.Join(home, ".aws", "credentials")
	write(file, "[default]\naws_access_key_id = id\naws_secret_access_key = topsecret\n[half]\naws_secret_access_key "+
		"= topsecret\n")
	wants("the file", "")
	t.Setenv("AWS_PROFILE", "half")
	wants("half a profile", `the profile "half"`)
	t.Setenv("AWS_PROFILE", "missing")
	wants("no such profile", `the profile "missing"`)
	other := filepath.Join(home, "other")
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", other)
	write(other, "[missing]\naws_access_key_id = id\naws_secret_access_key topsecret\n")
	wants("a file that is not understood", other)
	write(other, "[missing]\naws_access_key_id = id\naws_secret_access_key = topsecret\n")
	wants("another file", "")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "topsecret")
	wants("half of the environment", "only one of AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_PROFILE", "half")
	wants("the environment, before the file", "")
}
