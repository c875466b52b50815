package ctl

import (
	"archive/tar"
	"bytes"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"paxos/test/support/testutil"
)

// readTar returns the files of a tar archive by name, and checks their mode and group.
func readTar(t *testing.T, path string) map[string]string {
	t.Helper()
	archive, err := os.ReadFile(path)
	testutil.Must(t, err)
	files, r := map[string]string{}, tar.NewReader(bytes.NewReader(archive))
	for h, err := r.Next(); err != io.EOF; h, err = r.Next() {
		content, readErr := io.ReadAll(r)
		testutil.Must(t, err, readErr)
		if files[h.Name] = string(content); h.Mode != 0o640 || h.Gname != "paxos" {
			t.Errorf("%s has the mode %o and the group %q", h.Name, h.Mode, h.Gname)
		}
	}
	return files
}

// checkCertsCommand runs "paxosctl certs line", and checks its exit code and standard error.
func checkCertsCommand(t *testing.T, line string, code int, wantText string) {
	t.Helper()
	got := run(t.Context(), nil, strings.Fields("certs "+line)...)
	if got.code != code || !strings.Contains(got.stderr, wantText) {
		t.Fatalf("%s: want exit code %d and %q\n%v", line, code, wantText, got)
	}
}

func TestCertsClusterCreatesOnlyMissingFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	const list = "m1=10.0.0.1,m2=b.example.org:6002"
	checkCertsCommand(t, "cluster "+list+" --added m3=10.0.0.3", ExitNotFound, "there is no authority")
	checkCertsCommand(t, "cluster "+list, ExitOK, "Next: unpack")
	first := readTar(t, "certs/m1.tar")
	names := strings.Join(slices.Sorted(maps.Keys(first)), " ")
	if names != "ca.crt gossip.key m1.crt m1.key machine.env" {
		t.Errorf("m1.tar holds the wrong files: %s", names)
	}
	checkCertsCommand(t, "cluster "+list+" --added m3=10.0.0.3", ExitOK, "")
	added := readTar(t, "certs/m3.tar")
	if !maps.Equal(first, readTar(t, "certs/m1.tar")) || added["gossip.key"] != first["gossip.key"] {
		t.Error("the second run has replaced a key, a certificate or a setting")
	}
	operator, err := os.ReadFile("certs/operator.env")
	testutil.Must(t, err)
	for _, line := range []string{"PAXOS_MACHINES=" + list, "PAXOS_ADDRESS=10.0.0.3", "PAXOS_TLS_KEY=/etc/paxos/m3.key",
		"export PAXOS_ENDPOINTS=10.0.0.1:6001,b.example.org:6002,10.0.0.3:6001"} {
		if all := added["machine.env"] + string(operator); !strings.Contains(all, line+"\n") {
			t.Errorf("%s is missing:\n%s", line, all)
		}
	}
	checkCertsCommand(t, "cluster m1=10.0.0.9", ExitConflict, "not 10.0.0.9")
	checkCertsCommand(t, "cluster "+list+",m3=10.0.0.3", ExitConflict, "with --added")
	checkCertsCommand(t, "machine m1", ExitConflict, "already exists")
	checkCertsCommand(t, "machine m1 --if-missing", ExitOK, "")
	checkCertsCommand(t, "renew", ExitOK, "")
	checkCertsCommand(t, "cluster "+list, ExitOK, "")
	if readTar(t, "certs/m1.tar")["m1.crt"] == first["m1.crt"] {
		t.Error("the archive lacks the renewed certificate")
	}
	testutil.Must(t, os.Remove("certs/gossip.key"))
	checkCertsCommand(t, "cluster "+list, ExitConflict, "copy the machines' gossip key")
}

func TestCertsClusterRemembersAddedMachines(t *testing.T) {
	t.Chdir(t.TempDir())
	const line = "cluster m1=10.0.0.1"
	checkCertsCommand(t, line, ExitOK, "")
	checkCertsCommand(t, line+" --added m2=10.0.0.2", ExitOK, "")
	checkCertsCommand(t, line+" --added m3=10.0.0.3", ExitOK, "")
	testutil.Must(t, os.Remove("certs/m3.crt"))
	testutil.Must(t, os.Remove("certs/m3.key"))
	checkCertsCommand(t, line, ExitConflict, "--added m3=10.0.0.3")
	checkCertsCommand(t, line+" --added m3=10.0.1.3", ExitOK, "")
	checkCertsCommand(t, line+" --added m4=10.0.0.2", ExitUsage, "delete its line in certs/added-machines")
	before := readTar(t, "certs/m2.tar")["m2.crt"]
	checkCertsCommand(t, "renew", ExitOK, "")
	checkCertsCommand(t, line, ExitOK, "")
	if readTar(t, "certs/m2.tar")["m2.crt"] == before {
		t.Error("the added machine's archive lacks the renewed certificate")
	}
	operator, err := os.ReadFile("certs/operator.env")
	testutil.Must(t, err)
	if !strings.Contains(string(operator), "=10.0.0.1:6001,10.0.0.2:6001,10.0.1.3:6001\n") {
		t.Errorf("the endpoints are wrong:\n%s", operator)
	}
}

func TestCertsClusterWritesNothingForABadList(t *testing.T) {
	t.Chdir(t.TempDir())
	for list, wantText := range map[string]string{
		"":              "which machines?",
		"m1":            "is not NAME=HOST",
		"m1=a,m2=a":     "the same address",
		"m1=a m1=b":     "named twice",
		"ca=a":          "cannot be named ca",
		"gossip=a":      "cannot be named gossip",
		"m1=a --days 0": "--days 0",
		"m1=0.0.0.0":    "others cannot connect",
	} {
		checkCertsCommand(t, "cluster "+list, ExitUsage, wantText)
		if _, err := os.Stat("certs"); err == nil {
			t.Fatalf("%q has made the directory", list)
		}
	}
}

// The steps are those of docs/operate/security.md. Each is repeated, as an operator does who is not sure that it ran.
func TestCertsClusterDeliversNewKeysUnderANewAuthority(t *testing.T) {
	t.Chdir(t.TempDir())
	const pack = "cluster m1=10.0.0.1"
	for _, line := range []string{pack, "operator backup", "user app"} {
		checkCertsCommand(t, line, ExitOK, "")
	}
	checkCertsCommand(t, pack, ExitOK, "No archive has these certificates, so give their files to their owners "+
		"yourself: certs/user.app.crt\n")
	before := readTar(t, "certs/m1.tar")
	for _, step := range []struct{ line, changed string }{
		{"renew --authority", "ca.crt"},
		{"renew --authority", ""},
		{"renew", "m1.crt m1.key operator.backup.crt operator.backup.key"},
		{"renew", "m1.crt operator.backup.crt"},
		{"renew --forget", "ca.crt"},
		{"renew --forget", ""},
	} {
		checkCertsCommand(t, step.line, ExitOK, "")
		checkCertsCommand(t, pack, ExitOK, "")
		after := readTar(t, "certs/m1.tar")
		changed := slices.DeleteFunc(slices.Sorted(maps.Keys(after)),
			func(name string) bool { return before[name] == after[name] })
		if before = after; strings.Join(changed, " ") != step.changed {
			t.Errorf("%s changed %q in the archive, want %q", step.line, changed, step.changed)
		}
	}
}

func TestCertsClusterPacksNoHalfRenewedCertificate(t *testing.T) {
	for _, name := range []string{"m1", "operator.backup"} {
		t.Chdir(t.TempDir())
		const pack = "cluster m1=10.0.0.1"
		for _, line := range []string{pack, "operator backup", "user other", "renew --authority"} {
			checkCertsCommand(t, line, ExitOK, "")
		}
		// A renewal that is interrupted leaves a new key beside the old certificate.
		testutil.Must(t, os.Rename("certs/user.other.key", "certs/"+name+".key"), os.Remove("certs/user.other.crt"))
		checkCertsCommand(t, pack, ExitConflict, "paxosctl certs renew certs/"+name+".crt")
		checkCertsCommand(t, "renew", ExitOK, "")
		checkCertsCommand(t, pack, ExitOK, "")
	}
}

func TestCertsRenewListsCertificatesWhoseKeysAreElsewhere(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, line := range []string{"init", "user ann", "user bob", "user eve", "renew --authority"} {
		checkCertsCommand(t, line, ExitOK, "")
	}
	testutil.Must(t, os.Remove("certs/user.ann.key"), os.Remove("certs/user.eve.key"))
	checkCertsCommand(t, "renew certs/user.ann.crt", ExitConflict, "paxosctl certs renew --new-key FILE")
	checkCertsCommand(t, "renew", ExitOK, "their keys are elsewhere: certs/user.ann.crt, certs/user.eve.crt\n")
	checkCertsCommand(t, "renew --forget", ExitConflict, `by "certs/user.ann.crt", "certs/user.eve.crt"`)
	checkCertsCommand(t, "renew --new-key certs/user.ann.crt", ExitOK, "")
	testutil.Must(t, os.Remove("certs/user.eve.crt"))
	checkCertsCommand(t, "renew --forget", ExitOK, "Next: give certs/ca.crt")
}
