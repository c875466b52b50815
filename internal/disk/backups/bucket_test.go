//go:build release

package backups_test

import (
	"errors"
	"io"
	"io/fs"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"paxos/internal/disk/backups"
	"paxos/test/support/seaweed"
	"paxos/test/support/testutil"
)

// The tests that all places for backups must pass (placeTests) run here on a real S3 server, SeaweedFS.
func TestPlacesInBuckets(t *testing.T) {
	s := seaweed.Start(t)
	s.Environment(t)
	s.Bucket(t, "backups")
	for _, x := range placeTests {
		t.Run(x.name, func(t *testing.T) { x.test(t, newBucketPlace(t, s, strings.ReplaceAll(x.name, " ", "/"))) })
	}
	t.Run("why a bucket does not serve", func(t *testing.T) { testErrorCauses(t, s) })
}

func newBucketPlace(t *testing.T, s *seaweed.Server, prefix string) testPlace {
	p, err := backups.At("s3://backups/"+prefix+"/", backups.S3{})
	testutil.Must(t, err)
	c := s.Client(t)
	return testPlace{p, "s3://backups/" + prefix, func(t *testing.T, name string, content []byte) {
		s.Write(t, "backups", prefix+"/"+name, content)
	}, func(t *testing.T, name string) []byte {
		o, err := c.GetObject(t.Context(), "backups", prefix+"/"+name, minio.GetObjectOptions{})
		testutil.Must(t, err)
		b, err := io.ReadAll(o)
		testutil.Must(t, err)
		return b
	}}
}

// testErrorCauses checks the causes that errors report. It stops the server.
func testErrorCauses(t *testing.T, s *seaweed.Server) {
	list := func(address string) error {
		p, err := backups.At(address, backups.S3{})
		testutil.Must(t, err)
		_, err = p.List(t.Context(), "")
		return err
	}
	if err := list("s3://not-there"); !errors.Is(err, fs.ErrNotExist) || !strings.Contains(err.Error(), "not-there") {
		t.Errorf("List of a missing bucket = %v, want ErrNotExist with the bucket's name", err)
	}
	t.Setenv("AWS_SECRET_ACCESS_KEY", "another-secret")
	if err := list("s3://backups"); !errors.Is(err, backups.ErrRefused) ||
		strings.Contains(err.Error(), "another-secret") {
		t.Errorf("List with a wrong secret = %v, want ErrRefused without the secret", err)
	}
	s.Environment(t)
	s.Stop()
	if err := list("s3://backups"); !errors.Is(err, backups.ErrUnreachable) {
		t.Errorf("List on a stopped server = %v, want it reported as unreachable", err)
	}
}
