package backups

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// lockedBucket mocks an Amazon bucket that has the named objects, Object Lock, and a lifecycle rule that archives all
// objects. It requires a checksum on each PUT, refuses each GET, and fails the test on a DELETE.
func lockedBucket(t *testing.T, names ...string) Place {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		refuse := func(status int, code string) {
			w.WriteHeader(status)
			fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
		}
		switch {
		case r.Method == http.MethodPut && r.Header.Get("Content-Md5") == "":
			refuse(http.StatusBadRequest, "InvalidRequest")
		case r.Method == http.MethodPut:
		case r.Method == http.MethodDelete:
			t.Errorf("unexpected DELETE of %s", r.URL.Path)
		case r.URL.Query().Has("list-type"):
			fmt.Fprintf(w, "<ListBucketResult><Contents><Key>%s</Key></Contents></ListBucketResult>",
				strings.Join(names, "</Key></Contents><Contents><Key>"))
		default:
			refuse(http.StatusForbidden, "InvalidObjectState")
		}
	}))
	t.Cleanup(server.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	place, err := At("s3://locked", S3{Endpoint: server.URL, Region: "us-east-1"})
	testutil.Must(t, err)
	return place
}

func TestPutSendsAChecksum(t *testing.T) {
	place := lockedBucket(t, "other")
	testutil.Must(t, putSmall(t.Context(), place, "name", []byte("a backup")))
}

func TestArchivedBackupIsListedAndKept(t *testing.T) {
	cluster := paxos.ClusterID{1}
	names := []string{NameOf(cluster, time.Unix(1, 0)), NameOf(cluster, time.Unix(2, 0))}
	place := lockedBucket(t, names...)
	list, err := Backups(t.Context(), place, cluster)
	if err != nil || len(list) != 2 || list[0].ReadError == nil ||
		!strings.Contains(list[0].ReadError.Error(), "archived") {
		t.Errorf("Backups = %+v, %v; want two backups that are marked as archived", list, err)
	}
	if removed, err := Prune(t.Context(), place, cluster, 1, names[1]); err != nil || len(removed) > 0 {
		t.Errorf("Prune = %v, %v; want nothing removed", removed, err)
	}
}

func TestAmazonEndpointIsDualStackOnlyIfNamed(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	for endpoint, want := range map[string]string{
		amazonEndpoint: "backups.s3.eu-west-1.amazonaws.com",
		"https://s3.dualstack.eu-west-1.amazonaws.com": "backups.s3.dualstack.eu-west-1.amazonaws.com",
	} {
		b, err := S3{Endpoint: endpoint, Region: "eu-west-1"}.bucket("backups", "")
		testutil.Must(t, err)
		_, err = b.account.keys(t.Context())
		testutil.Must(t, err)
		// With the region given, signing a URL sends no request.
		if u, err := b.PresignedGetObject(t.Context(), "backups", "a", time.Minute, nil); err != nil || u.Host != want {
			t.Errorf("endpoint %s: URL = %v, %v; want host %s", endpoint, u, err, want)
		}
	}
}
