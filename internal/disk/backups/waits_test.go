//go:build full

package backups_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/disk/backups"
	"paxos/test/support/mockbucket"
	"paxos/test/support/testutil"
)

// setProfile replaces the default profile, and lets enough simulated time pass for its file to be read again.
func (m mockPlace) setProfile(t *testing.T, lines string) {
	testutil.Must(t, os.WriteFile(m.credentials, []byte("[default]\n"+lines), 0o600))
	<-time.After(time.Minute)
}

// withSources runs a test for each service that issues credentials. The service passes its requests to the test's
// fault. name is what messages must call the service.
func withSources(t *testing.T, test func(t *testing.T, m mockPlace, name string, setFault func(mockbucket.Fault))) {
	const role = "role_arn = arn:aws:iam::1:role/r\n"
	for _, x := range []struct{ source, name, profile string }{
		{"web identity", "the token service", role + "web_identity_token_file = " + os.DevNull},
		{"container", "the container's credentials", ""},
		{"container of a role", "the container's credentials", role + "credential_source = EcsContainer"},
		{"role of a program", "the token service", role + "source_profile = p\n[p]\ncredential_process = " +
			`echo '{"Version":1,"AccessKeyId":"id","SecretAccessKey":"s"}'`},
	} {
		t.Run(x.source, func(t *testing.T) {
			t.Setenv("AWS_ENDPOINT_URL_STS", "http://"+mockAddress)
			t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://"+mockAddress+"/container")
			withMock(t, func(t *testing.T, m mockPlace) {
				m.setProfile(t, x.profile)
				test(t, m, x.name, func(fault mockbucket.Fault) {
					m.SetFault(func(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter)) {
						if strings.HasPrefix(r.URL.Path, "/bucket") {
							serve(w)
							return
						}
						fault(w, r, func(w http.ResponseWriter) { new(mockAWS).ServeHTTP(w, r) })
					})
				})
			})
		})
	}
}

func silence(_ http.ResponseWriter, r *http.Request, _ func(http.ResponseWriter)) {
	<-r.Context().Done()
}

func TestSourceOfCredentialsIsAskedAnew(t *testing.T) {
	halfAnswer := func(w http.ResponseWriter, r *http.Request, _ func(http.ResponseWriter)) {
		_, _ = io.WriteString(w, " ")
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}
	for _, fault := range []mockbucket.Fault{silence, halfAnswer} {
		withSources(t, func(t *testing.T, m mockPlace, _ string, setFault func(mockbucket.Fault)) {
			setFault(faultDuring(time.Second, func(*http.Request) bool { return true }, fault))
			begun := time.Now()
			if _, err := m.List(t.Context(), ""); err != nil || time.Since(begun) > 21*time.Second {
				t.Errorf("List = %v after %v, want success with the second try", err, time.Since(begun))
			}
		})
	}
}

func TestSilentSourceOfCredentialsIsNamed(t *testing.T) {
	withSources(t, func(t *testing.T, m mockPlace, name string, setFault func(mockbucket.Fault)) {
		setFault(silence)
		begun := time.Now()
		_, err := m.List(t.Context(), "")
		if !errors.Is(err, backups.ErrUnreachable) || time.Since(begun) > backups.RetryPeriod+time.Minute {
			t.Fatalf("List = %v after %v, want ErrUnreachable after the retry period", err, time.Since(begun))
		}
		for _, err := range []error{err, *m.firstWait.Load()} {
			if text := fmt.Sprint(err); !strings.Contains(text, name) || strings.Contains(text, "bucket") {
				t.Errorf("%q must name %s, and not the bucket", text, name)
			}
		}
	})
}

func TestSilentBucketIsNamed(t *testing.T) {
	withMock(t, func(t *testing.T, m mockPlace) {
		m.SetFault(silence)
		const want = "the bucket bucket at " + mockAddress + " has not answered within 2m0s"
		if _, err := m.List(t.Context(), ""); fmt.Sprint(err) != want {
			t.Errorf("List = %v, want %s", err, want)
		}
	})
}

func TestCredentialProcessRunsAgainOnlyAfterARefusal(t *testing.T) {
	for code, status := range map[string]int{"ExpiredToken": 400, "InvalidToken": 400, "InvalidAccessKeyId": 403} {
		withMock(t, func(t *testing.T, m mockPlace) {
			// The program's token is the number of its runs.
			testutil.Must(t, os.WriteFile(m.credentials+".sh", []byte(`echo >>"$0.runs"
				printf '{"Version":1,"AccessKeyId":"id","SecretAccessKey":"s","SessionToken":"%d"}' $(wc -l <"$0.runs")`,
			), 0o600))
			m.setProfile(t, "credential_process = sh "+m.credentials+".sh")
			var valid atomic.Value
			m.SetFault(func(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter)) {
				if r.Header.Get("X-Amz-Security-Token") != valid.Load() {
					mockbucket.Refuse(w, status, code)
					return
				}
				serve(w)
			})
			for _, token := range []string{"1", "1", "2", "2"} {
				valid.Store(token)
				if _, err := m.List(t.Context(), ""); err != nil {
					t.Fatalf("List = %v, want success with the keys of run %s", err, token)
				}
				<-time.After(time.Hour)
			}
		})
	}
}
