//go:build e2e

package e2e

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	neturl "net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"paxos/internal/security/certs"
	"paxos/test/support/seaweed"
)

// hostAddress returns the address at which pods reach this host.
func (w *testEnv) hostAddress() string {
	return strings.TrimSpace(w.mustRun(time.Minute, "docker", "inspect", clusterName+"-control-plane", "--format",
		"{{range .NetworkSettings.Networks}}{{.Gateway}}{{end}}").stdout)
}

// startBucket starts SeaweedFS, an S3 server, on this host, and returns the address at which pods reach it. Without a
// certificate it speaks plain HTTP.
func (w *testEnv) startBucket(certificate *tls.Certificate) *net.TCPAddr {
	store := seaweed.Start(w.t)
	store.Environment(w.t)
	store.Bucket(w.t, "backups")
	store.Write(w.t, "backups", "first", []byte("the first write takes long"))
	listener, err := net.Listen("tcp", net.JoinHostPort(w.hostAddress(), "0"))
	w.must(err)
	if certificate != nil {
		listener = tls.NewListener(listener, &tls.Config{Certificates: []tls.Certificate{*certificate}})
	}
	target, err := neturl.Parse(store.Endpoint)
	w.must(err)
	server := &http.Server{Handler: httputil.NewSingleHostReverseProxy(target), ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(listener) }()
	w.t.Cleanup(func() { _ = server.Close() })
	return listener.Addr().(*net.TCPAddr)
}

// bucketCertificate returns a certificate for hostAddress, and writes its new authority to bucket-ca.crt in dir.
func (w *testEnv) bucketCertificate(dir string) *tls.Certificate {
	authorityKey, err := certs.NewKey()
	w.must(err)
	authority, err := certs.NewAuthority("bucket", authorityKey, time.Hour)
	w.must(err)
	key, err := certs.NewKey()
	w.must(err)
	signed, err := authority.Sign(&x509.Certificate{IPAddresses: []net.IP{net.ParseIP(w.hostAddress())}}, key.Public(),
		time.Hour)
	w.must(err)
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: authority.Certificate.Raw})
	w.must(os.WriteFile(filepath.Join(dir, "bucket-ca.crt"), text, 0o600))
	return &tls.Certificate{Certificate: [][]byte{signed.Raw}, PrivateKey: key}
}

// writeBucketEnvFile writes the file backup.env of the docs into dir, and returns its path.
func (w *testEnv) writeBucketEnvFile(dir, endpoint string) string {
	const form = "BACKUP_TO=%s\nAWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\nAWS_ENDPOINT_URL=%s\n"
	path := filepath.Join(dir, "backup.env")
	w.must(os.WriteFile(path, fmt.Appendf(nil, form, archiveURL, seaweed.Key, seaweed.Secret, endpoint), 0o600))
	return path
}
