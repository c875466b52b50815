package ctl

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// fullDiskWriter is a writer to a full disk.
type fullDiskWriter struct{}

func (fullDiskWriter) Write([]byte) (int, error) { return 0, errors.New("no space today") }

func TestFollowEndsWhenOutputFails(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testutil.Patience)
	defer cancel()
	var errs bytes.Buffer
	code := Run(ctx, []string{"paxosctl", "logs", "--follow", "--endpoints", startFakeNodes(t)},
		Streams{Out: fullDiskWriter{}, Err: &errs})
	if code != ExitError || !strings.Contains(errs.String(), "no space today") {
		t.Errorf("exit code %d: %s", code, &errs)
	}
}
