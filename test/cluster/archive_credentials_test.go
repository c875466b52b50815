//go:build full

package cluster

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"paxos/internal/base/exit"
	"paxos/test/support/testcluster"
)

// withTokenService runs a test whose keys for a bucket come from a mock token service, and last a minute. The service
// leaves its nth request unanswered if isSilent(n). The test sets variables, so it does not run in parallel.
func withTokenService(t *testing.T, isSilent func(n int64) bool, test func(c *driver, location string)) {
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID":           "",
		"AWS_SECRET_ACCESS_KEY":       "",
		"AWS_WEB_IDENTITY_TOKEN_FILE": os.DevNull,
		"AWS_ROLE_ARN":                "arn:aws:iam::1:role/r",
		"AWS_ENDPOINT_URL_STS":        "http://" + testcluster.UserIP.String() + ":9000",
	} {
		t.Setenv(name, value)
	}
	testcluster.Run(t, machinesWithoutTLS(1), func(t *testing.T, cluster *testcluster.Cluster) {
		c := newDriver(t, cluster)
		store, location := c.newBucket()
		var requests atomic.Int64
		store.SetFault(func(w http.ResponseWriter, r *http.Request, serve func(http.ResponseWriter)) {
			switch {
			case strings.HasPrefix(r.URL.Path, "/bucket"):
				serve(w)
			case isSilent(requests.Add(1)):
				<-r.Context().Done()
			default:
				fmt.Fprintf(w, "<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>id</AccessKeyId>"+
					"<SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>%s</Expiration>"+
					"</Credentials></%[1]sResult></%[1]sResponse>",
					r.FormValue("Action"), time.Now().Add(time.Minute).UTC().Format(time.RFC3339))
			}
		})
		test(c, location)
	})
}

func TestFollowerOutlivesAnUnansweredRequestForCredentials(t *testing.T) {
	withTokenService(t, func(n int64) bool { return n == 2 }, func(c *driver, location string) {
		stop := c.startBackupFollower(location)
		c.awaitArchive(archiveDelay)
		c.cluster.Sleep(time.Minute)
		c.putNumbered(0, 1)
		c.awaitArchive(time.Minute)
		if got := stop(); got.Code != exit.OK {
			c.t.Error(got)
		}
		c.wantRestoredKeys(1, location)
	})
}

func TestSilentTokenServiceIsNotBlamedOnTheBucket(t *testing.T) {
	withTokenService(t, func(int64) bool { return true }, func(c *driver, location string) {
		code, out := c.ctl("restore --prefix key " + location)
		if code != exit.Unavailable || !strings.Contains(out, "waiting for the token service at") ||
			!strings.Contains(out, "cannot get credentials: the token service at") || strings.Contains(out, "bucket") {
			c.t.Errorf("restore must fail with 5, and name only the token service; got %d:\n%s", code, out)
		}
	})
}
