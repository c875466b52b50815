//go:build full

package backups_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"paxos/internal/base/network"
	"paxos/internal/disk/backups"
	"paxos/test/support/memnet"
	"paxos/test/support/mockbucket"
	"paxos/test/support/testutil"
)

// mockPlace is a location for backups in a mock S3 bucket, in simulated time.
type mockPlace struct {
	backups.Place
	*mockbucket.Store
	credentials string
	firstWait   *atomic.Pointer[error] // the error in the first call of S3.Waiting
}

// mockAddress is the mock's address in a simulated network.
const mockAddress = "127.62.0.9:9000"

func (m mockPlace) setToken(t *testing.T, token string) {
	text := "[default]\naws_access_key_id = id\naws_secret_access_key = secret\naws_session_token = " + token
	testutil.Must(t, os.WriteFile(m.credentials+".new", []byte(text), 0o600),
		os.Rename(m.credentials+".new", m.credentials))
}

func withMock(t *testing.T, test func(*testing.T, mockPlace)) {
	m := mockPlace{Store: &mockbucket.Store{}, credentials: filepath.Join(t.TempDir(), "credentials"),
		firstWait: new(atomic.Pointer[error])}
	m.setToken(t, "first")
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_PROFILE": "",
		"AWS_SHARED_CREDENTIALS_FILE": m.credentials, "AWS_CONFIG_FILE": os.DevNull,
		"AWS_EC2_METADATA_DISABLED": "true"} {
		t.Setenv(name, value)
	}
	synctest.Test(t, func(t *testing.T) {
		process := memnet.New().Start(netip.MustParseAddrPort(mockAddress).Addr())
		defer process.Kill()
		host := network.New(process)
		listener, err := host.Listen(t.Context(), mockAddress)
		testutil.Must(t, err)
		server := &http.Server{Handler: m.Store, ReadHeaderTimeout: time.Hour}
		go func() { _ = server.Serve(listener) }()
		defer server.Close()
		m.Place, err = backups.At("s3://bucket/paxos", backups.S3{Endpoint: "http://" + mockAddress,
			Waiting: func(_ time.Duration, last error) { m.firstWait.CompareAndSwap(nil, &last) },
			Dial: func(ctx context.Context, _, to string) (net.Conn, error) {
				return host.Dial(ctx, to, time.Second)
			}})
		testutil.Must(t, err, m.Prepare(t.Context()))
		defer m.Close()
		test(t, m)
	})
}

// wantStored stores a file that takes two parts of a multipart upload, and checks that the bucket has that file and
// nothing else.
func (m mockPlace) wantStored(t *testing.T) {
	t.Helper()
	content := bytes.Repeat([]byte("0123456"), 5<<19)
	e := storeBackup(t, m, testCluster, noon, content)
	if keys, uploads := m.Keys(); len(keys) != 1 || uploads > 0 || !bytes.Equal(m.Object("paxos/"+e.Name), content) {
		t.Errorf("the bucket has %q and %d open uploads, want only the file, with its content", keys, uploads)
	}
}

// faultDuring returns a Fault that applies fault to all requests for the given length of time, starting at the first
// request that matches.
func faultDuring(length time.Duration, matches func(*http.Request) bool, fault mockbucket.Fault) mockbucket.Fault {
	var endNanos atomic.Int64
	return func(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter)) {
		if matches(r) {
			endNanos.CompareAndSwap(0, time.Now().Add(length).UnixNano())
		}
		if time.Now().UnixNano() < endNanos.Load() {
			fault(w, r, serve)
			return
		}
		serve(w)
	}
}

func isSecondPart(r *http.Request) bool { return r.URL.Query().Get("partNumber") == "2" }

// isReadBack reports whether a request reads a backup, as a Writer does to verify what it has stored.
func isReadBack(r *http.Request) bool {
	return r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, ".backup")
}

func TestUploadSurvivesFaults(t *testing.T) {
	for name, fault := range map[string]mockbucket.Fault{
		"throttled parts":       faultDuring(4*time.Minute, isSecondPart, mockbucket.Throttling),
		"a hanging part":        faultDuring(time.Second, isSecondPart, silence),
		"a lost completion":     faultDuring(time.Millisecond, mockbucket.IsCompletion, mockbucket.CutAnswer),
		"a read-back that ends": faultDuring(time.Minute, isReadBack, mockbucket.CutAnswer),
		"a slow completion": faultDuring(time.Second, mockbucket.IsCompletion,
			func(w http.ResponseWriter, _ *http.Request, serve func(http.ResponseWriter)) {
				<-time.After(mockbucket.SlowCompletion)
				serve(w)
			}),
	} {
		t.Run(name, func(t *testing.T) {
			withMock(t, func(t *testing.T, m mockPlace) {
				m.SetFault(fault)
				m.wantStored(t)
			})
		})
	}
}

func TestUploadUsesARenewedToken(t *testing.T) {
	withMock(t, func(t *testing.T, m mockPlace) {
		var expired atomic.Bool
		m.SetFault(func(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter)) {
			if isSecondPart(r) && !expired.Swap(true) {
				time.AfterFunc(time.Minute, func() { m.setToken(t, "second") })
			}
			if expired.Load() && r.Header.Get("X-Amz-Security-Token") != "second" {
				mockbucket.Refuse(w, http.StatusBadRequest, "ExpiredToken")
				return
			}
			serve(w)
		})
		m.wantStored(t)
	})
}

func TestFailedRequestReturnsItsCause(t *testing.T) {
	refusing := func(status int, code string) mockbucket.Fault {
		return func(w http.ResponseWriter, _ *http.Request, _ func(http.ResponseWriter)) {
			mockbucket.Refuse(w, status, code)
		}
	}
	for want, fault := range map[error]mockbucket.Fault{
		backups.ErrUnreachable: mockbucket.Disconnect,
		backups.ErrExpired:     refusing(http.StatusBadRequest, "ExpiredToken"),
		backups.ErrRefused:     refusing(http.StatusForbidden, "AccessDenied"),
	} {
		withMock(t, func(t *testing.T, m mockPlace) {
			m.SetFault(fault)
			begun := time.Now()
			_, err := m.Open(t.Context(), "name")
			if took := time.Since(begun); !errors.Is(err, want) || took > backups.RetryPeriod+time.Minute ||
				errors.Is(err, backups.ErrRefused) != (took == 0) {
				t.Errorf("Open = %v after %v, want %v, and no retries only for a refusal", err, took, want)
			}
		})
	}
}

func TestStoreNeedsNoRightToDelete(t *testing.T) {
	withMock(t, func(t *testing.T, m mockPlace) {
		m.SetFault(func(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter)) {
			if r.Method == http.MethodDelete {
				mockbucket.Refuse(w, http.StatusForbidden, "AccessDenied")
				return
			}
			serve(w)
		})
		e := storeBackup(t, m, testCluster, noon, backupOf(t, testCluster, 7, 100))
		if newest, err := backups.Newest(t.Context(), m, testCluster); err != nil || newest.Name != e.Name {
			t.Errorf("Newest = %+v, %v; want %s", newest, err, e.Name)
		}
	})
}

func TestListIsCompleteInAnUnreliableBucket(t *testing.T) {
	seed := testutil.Seed(t)
	withMock(t, func(t *testing.T, m mockPlace) {
		for i := range 500 {
			m.SetObject(fmt.Sprint("paxos/", i), []byte("x"))
		}
		m.SetFault(mockbucket.Unreliable(seed))
		if got := listNames(t, m); len(got) != 500 {
			t.Errorf("listed %d names, want 500", len(got))
		}
	})
}
