// Package seaweed runs SeaweedFS for tests: a real S3-compatible store, with a disk, on free local ports. It imports
// nothing of the product.
package seaweed

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"paxos/test/support/ports"
	"paxos/test/support/testutil"
)

// Key and Secret are the credentials that every Server accepts.
const (
	Key    = "test-key"
	Secret = "test-secret"
)

// Server is one SeaweedFS process. It starts without a bucket.
type Server struct {
	Endpoint string // its URL

	program, dir string
	flags        []string
	process      *exec.Cmd
	stdin        io.Closer // closing it kills the process
	ports        []string
}

// Start starts a server that stops when the test ends. It skips the test if SeaweedFS is not installed.
func Start(t testing.TB) *Server {
	t.Helper()
	program, err := exec.LookPath("weed")
	if err != nil {
		t.Skip("!!! there is no weed (SeaweedFS): buckets are NOT tested")
	}
	s := &Server{program: program, dir: t.TempDir()}
	identities := fmt.Sprintf(`{"identities":[{"name":"test","credentials":[{"accessKey":%q,"secretKey":%q}],`+
		`"actions":["Admin"]}]}`, Key, Secret)
	testutil.Must(t, os.WriteFile(filepath.Join(s.dir, "s3.json"), []byte(identities), 0o600),
		os.Mkdir(filepath.Join(s.dir, "data"), 0o700))
	s.flags = []string{"server", "-dir=data", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-filer", "-s3",
		"-s3.config=s3.json", "-s3.port.iceberg=0",
		"-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock", "-master.volumeSizeLimitMB=64",
		"-master.telemetry=false", "-master.peers=none"}
	for _, name := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port",
		"filer.port.grpc", "s3.port.grpc", "s3.port"} {
		address := ports.Free(t)
		_, port, err := net.SplitHostPort(address)
		testutil.Must(t, err)
		s.flags, s.ports = append(s.flags, "-"+name+"="+port), append(s.ports, port)
		s.Endpoint = "http://" + address
	}
	t.Cleanup(s.Stop)
	s.Restart(t)
	return s
}

// Stop ends the process, to simulate an outage. The stored data stays.
func (s *Server) Stop() {
	if s.process == nil {
		return
	}
	_ = s.stdin.Close()
	_ = s.process.Wait()
	s.process = nil
	for _, port := range s.ports { // SeaweedFS always leaves socket files in /tmp
		sockets, _ := filepath.Glob("/tmp/seaweedfs-*-" + port + ".sock")
		for _, path := range sockets {
			_ = os.Remove(path)
		}
	}
}

// Restart restarts the process, and waits until it answers. The first write then takes 15 s, because the master waits
// that long for volumes that it may not know yet.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	// The shell ends the server when its standard input closes, so the server never outlives this process.
	s.process = exec.Command("sh",
		append([]string{"-c", `"$@" </dev/null & read -r _; kill -9 $!`, "sh", s.program}, s.flags...)...)
	s.process.Dir, s.process.Env = s.dir, []string{"HOME=" + s.dir, "PATH=" + os.Getenv("PATH")}
	output := &bytes.Buffer{}
	s.process.Stdout, s.process.Stderr = output, output
	stdin, err := s.process.StdinPipe()
	testutil.Must(t, err, s.process.Start())
	s.stdin = stdin
	t.Cleanup(func() {
		if t.Failed() {
			s.Stop()
			t.Logf("SeaweedFS said:\n%s", output)
		}
	})
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for end := time.Now().Add(5 * testutil.Patience); !s.isUp(); <-ticker.C {
		if time.Now().After(end) {
			t.Fatal("SeaweedFS does not answer")
		}
	}
}

func (s *Server) isUp() bool {
	r, err := http.Get(s.Endpoint + "/status")
	if err != nil {
		return false
	}
	_ = r.Body.Close()
	return r.StatusCode == http.StatusOK
}

// Client returns an S3 client of the server.
func (s *Server) Client(t testing.TB) *minio.Client {
	t.Helper()
	c, err := minio.New(s.Endpoint[len("http://"):], &minio.Options{Creds: credentials.NewStaticV4(Key, Secret, "")})
	testutil.Must(t, err)
	return c
}

// Bucket makes an empty bucket.
func (s *Server) Bucket(t testing.TB, name string) {
	t.Helper()
	testutil.Must(t, s.Client(t).MakeBucket(t.Context(), name, minio.MakeBucketOptions{}))
}

// Write puts an object into a bucket, or replaces it.
func (s *Server) Write(t testing.TB, bucket, key string, content []byte) {
	t.Helper()
	_, err := s.Client(t).PutObject(t.Context(), bucket, key, bytes.NewReader(content), int64(len(content)),
		minio.PutObjectOptions{})
	testutil.Must(t, err)
}

// Environment sets the AWS variables for the endpoint and the credentials, as a user's shell would. It clears the
// variables that could select other credentials.
func (s *Server) Environment(t *testing.T) {
	t.Helper()
	for _, name := range []string{"AWS_ENDPOINT_URL_S3", "AWS_REGION", "AWS_DEFAULT_REGION", "AWS_SESSION_TOKEN",
		"AWS_PROFILE", "AWS_SHARED_CREDENTIALS_FILE"} {
		t.Setenv(name, "")
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("AWS_ENDPOINT_URL", s.Endpoint)
	t.Setenv("AWS_ACCESS_KEY_ID", Key)
	t.Setenv("AWS_SECRET_ACCESS_KEY", Secret)
}
