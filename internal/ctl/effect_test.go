package ctl

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"

	"paxos/client"
	"paxos/paxos"
)

// mutatingCommands returns command lines that change something. Each maps to the address of a fake service, and to the
// message that is expected if the answer cannot be printed.
func mutatingCommands(t *testing.T) map[string][2]string {
	kv := client.KV{Key: "n", Value: strPtr("7"), Mod: 5}
	w := client.Written{Revision: 5, Succeeded: true, Key: &kv, Deleted: 2, Command: client.Command{Slot: 9}}
	written, appended := serveJSON(t, 200, w), serveJSON(t, 200, client.Written{Revision: 5, Key: &kv, Count: 3})
	lease := serveJSON(t, 200, client.Leased{Lease: client.Lease{ID: 0xab, TTL: 30000}})
	sent := client.Sent{Slot: 7, Session: testSession, Sequence: 3, Status: "applied"}
	pending := client.Sent{Session: testSession, Sequence: 3, Status: "pending"}
	return map[string][2]string{
		"incr n":            {written, "n is 7, at revision 5"},
		"put n 7":           {written, "n is set, at revision 5"},
		"cas n 6 7 -o json": {written, "n is set, at revision 5"},
		"append n 7":        {appended, "n has 3 items, at revision 5"},
		"del --prefix n":    {written, "2 keys are deleted, at revision 5"},
		"txn -":             {written, "the transaction was executed (succeeded: true), at revision 5"},
		"compact 5": {serveJSON(t, 200, client.Compacted{Revision: 9}),
			"the history below revision 5 is forgotten"},
		"lease grant 30s":                   {lease, "the lease 00000000000000ab is granted"},
		"lease revoke 00000000000000ab":     {lease, "the lease 00000000000000ab has ended"},
		"lease keep-alive 00000000000000ab": {lease, "the lease 00000000000000ab is renewed"},
		"send v":                            {serveJSON(t, 200, sent), "the value is applied, in slot 7"},
		"send --no-wait v":                  {serveJSON(t, 202, pending), "paxosctl outcome 00000000000000ab/3 shows"},
		"burn k": {serveJSON(t, 200, client.Outcome{Status: "burnt", Slot: 7}),
			"k is burnt"},
		"init --acceptors " + serveInitialised(t): {serveJSON(t, 200, client.Members{}),
			"the cluster 01000000000000000000000000000000 is initialised"},
	}
}

func serveInitialised(t *testing.T) string {
	return serveJSON(t, 200, paxos.Initialised{Cluster: paxos.ClusterID{1}, Progress: paxos.InitDone})
}

// Without the report, a caller that sees exit code 1 would repeat the change.
func TestEffectIsReportedWhenOutputFails(t *testing.T) {
	t.Chdir(t.TempDir())
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = full.Close() }()
	for line, x := range mutatingCommands(t) {
		var errs bytes.Buffer
		words := append([]string{"paxosctl"}, append(strings.Fields(line), "--endpoints", x[0])...)
		code := Run(t.Context(), words, Streams{In: strings.NewReader("\nput n 7\n"), Out: full, Err: &errs})
		stderr := errs.String()
		if code != ExitError || !strings.Contains(stderr, "it was done: ") || !strings.Contains(stderr, x[1]) ||
			!strings.Contains(stderr, "no space left on device") {
			t.Errorf("%s: exit code %d, want %q: %s", line, code, x[1], errs.String())
		}
	}
	var errs bytes.Buffer
	addr := serveJSON(t, 200, client.Got{KV: client.KV{Key: "n", Value: strPtr("7")}})
	code := Run(t.Context(), []string{"paxosctl", "get", "n", "--endpoints", addr}, Streams{Out: full, Err: &errs})
	if code != ExitError || strings.Contains(errs.String(), "it was done") {
		t.Errorf("a read changes nothing: exit code %d: %s", code, errs.String())
	}
}

// SIGPIPE would end the process without a message.
func TestEffectIsReportedWhenThePipeIsClosed(t *testing.T) {
	in, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	_ = in.Close()
	var errs bytes.Buffer
	cmd := exec.CommandContext(t.Context(), os.Args[0], "incr", "n", "--endpoints", mutatingCommands(t)["incr n"][0])
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = append(os.Environ(), "BE_PAXOSCTL=1"), t.TempDir(), out, &errs
	err = cmd.Run()
	const want = "n is 7, at revision 5; only the answer could not be written: "
	if cmd.ProcessState.ExitCode() != ExitError || !strings.Contains(errs.String(), want) {
		t.Errorf("%v: %s", err, errs.String())
	}
	_ = out.Close()
}
