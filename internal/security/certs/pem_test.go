package certs

import (
	"bytes"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

func contentOf(t *testing.T, path string) []byte {
	text, err := os.ReadFile(path)
	testutil.Must(t, err)
	return text
}

// newDirectoryWithUser returns a directory with an authority and the certificate ann.
func newDirectoryWithUser(t *testing.T) Directory {
	d := Directory(t.TempDir())
	_, err := d.Init(DefaultCluster, time.Hour)
	template, templateErr := ForUser("ann")
	testutil.Must(t, err, templateErr)
	_, err = d.Issue("ann", template, time.Hour)
	testutil.Must(t, err)
	return d
}

func TestRenewKeepsOtherContentOfTheFile(t *testing.T) {
	for _, newKey := range []bool{false, true} {
		d, note := newDirectoryWithUser(t), []byte("# ann's, with the chain\n")
		key, chain := contentOf(t, d.Key("ann")), contentOf(t, d.AuthorityFile())
		path := filepath.Join(string(d), "a.pem")
		testutil.Must(t, os.WriteFile(path, slices.Concat(note, key, contentOf(t, d.Certificate("ann")), chain), 0o600))
		renewed, err := d.Renew(path, 0, newKey)
		list, readErr := Read(path)
		info, statErr := os.Stat(path)
		testutil.Must(t, err, readErr, statErr)
		text := contentOf(t, path)
		if _, err := WithKey(list, path); err != nil || len(list) != 2 || !list[0].Equal(renewed) ||
			!bytes.HasPrefix(text, note) || bytes.Contains(text, key) == newKey || info.Mode().Perm() != 0o600 {
			t.Errorf("new key %v: %v, mode %v:\n%s", newKey, err, info.Mode(), text)
		}
	}
}

func TestReplaceAndForgetKeepOtherContentOfTheFiles(t *testing.T) {
	d, note := newDirectoryWithUser(t), []byte("# ask the platform team\n")
	for _, path := range []string{d.AuthorityFile(), d.Key(authorityName), d.Key("ann")} {
		testutil.Must(t, os.WriteFile(path, append(contentOf(t, path), note...), 0o600))
	}
	_, replaceErr := d.Replace(time.Hour)
	_, renewErr := d.Renew(d.Certificate("ann"), 0, true)
	removed, forgetErr := d.Forget()
	_, trusted, err := d.Authorities()
	if testutil.Must(t, replaceErr, renewErr, forgetErr, err); len(removed) != 1 || len(trusted) != 1 {
		t.Errorf("%d authorities removed and %d trusted, want 1 and 1", len(removed), len(trusted))
	}
	for _, path := range []string{d.AuthorityFile(), d.Key(authorityName), d.Key("ann")} {
		if !bytes.HasSuffix(contentOf(t, path), note) {
			t.Errorf("%s has lost its note", path)
		}
	}
}

func TestWithKeyExplainsUnsupportedKeyFormats(t *testing.T) {
	d := newDirectoryWithUser(t)
	chain, err := Read(d.Certificate("ann"))
	testutil.Must(t, err)
	text := contentOf(t, d.Key("ann"))
	block, _ := pem.Decode(text)
	legacy := &pem.Block{Type: "EC PRIVATE KEY", Headers: map[string]string{"Proc-Type": "4,ENCRYPTED"}}
	for form, want := range map[string]string{
		"\ufeff" + string(text): "",
		string(block.Bytes):     "DER",
		strings.ReplaceAll(string(text), keyType, "ENCRYPTED "+keyType): "encrypted",
		string(pem.EncodeToMemory(legacy)):                              "encrypted",
	} {
		testutil.Must(t, os.WriteFile(d.Key("ann"), []byte(form), 0o600))
		if _, err := WithKey(chain, d.Key("ann")); (err == nil) != (want == "") ||
			err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%.30q: %v, want %q", form, err, want)
		}
		if _, err := d.Renew(d.Certificate("ann"), 0, want != ""); (err == nil) != (want == "") ||
			string(contentOf(t, d.Key("ann"))) != form {
			t.Errorf("%.30q is overwritten by a new key: %v", form, err)
		}
	}
}

// Either the .crt file or the .key file holds both the certificate and the key. After a renewal with a new key, every
// certificate must still match its key.
func TestRenewKeepsCertificateAndKeyFilesConsistent(t *testing.T) {
	for _, bundle := range []func(Directory, string) string{Directory.Certificate, Directory.Key} {
		d := newDirectoryWithUser(t)
		certificate, key := d.Certificate("ann"), d.Key("ann")
		both := slices.Concat(contentOf(t, certificate), contentOf(t, key))
		testutil.Must(t, os.WriteFile(bundle(d, "ann"), both, 0o600))
		_, err := d.Renew(certificate, 0, true)
		testutil.Must(t, err)
		for _, pair := range [][2]string{{certificate, key}, {bundle(d, "ann"), bundle(d, "ann")}} {
			chain, err := Read(pair[0])
			testutil.Must(t, err)
			if _, err := WithKey(chain, pair[1]); err != nil {
				t.Errorf("%v: %v", pair, err)
			}
		}
	}
}
