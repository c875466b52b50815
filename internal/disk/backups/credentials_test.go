package backups

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

const printKeys = `echo '{"Version":1,"AccessKeyId":"id","SecretAccessKey":"s"}'`

func setProgram(t *testing.T, program string) {
	file := filepath.Join(t.TempDir(), "credentials")
	testutil.Must(t, os.WriteFile(file, []byte("[default]\ncredential_process = "+program), 0o600))
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_PROFILE": "",
		"AWS_WEB_IDENTITY_TOKEN_FILE": "", "AWS_SHARED_CREDENTIALS_FILE": file, "AWS_CONFIG_FILE": os.DevNull} {
		t.Setenv(name, value)
	}
}

func sendNothing(context.Context) error { return nil }

func TestCredentialProcessIsNotBoundByTheBucketsLimit(t *testing.T) {
	setProgram(t, printKeys)
	b, err := S3{Endpoint: "http://127.0.0.1:9"}.bucket("bucket", "")
	testutil.Must(t, err)
	testutil.Must(t, b.try(t.Context(), time.Nanosecond, sendNothing))
}

func TestCredentialProcessThatHangsIsNamedAndGivenUp(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	testutil.Must(t, exec.Command("mkfifo", fifo).Run())
	writer, err := os.OpenFile(fifo, os.O_RDWR, 0)
	testutil.Must(t, err)
	defer func() { testutil.Must(t, os.Remove(fifo), writer.Close()) }() // this ends the program
	setProgram(t, "cat "+fifo+" 2>&1 | cat")
	b, err := S3{Endpoint: "http://127.0.0.1:9"}.bucket("bucket", "")
	testutil.Must(t, err)
	b.account.timeout = time.Millisecond
	err = b.retry(t.Context(), requestTimeout, sendNothing)
	if e, ok := errors.AsType[*SourceError](err); !ok || e.Source != processSource {
		t.Errorf("the request = %v, want the silence of the credential_process", err)
	}
	setProgram(t, printKeys)
	b.account.timeout = testutil.Patience
	testutil.Must(t, b.retry(t.Context(), requestTimeout, sendNothing))
}
