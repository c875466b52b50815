package keyfile_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"testing"

	"paxos/internal/ctl/keyfile"
	"paxos/test/support/testutil"
)

// readAndDescribe reads a file, and returns its entries as "key=value/flags/isName", or "refused: " with the error and
// its hint.
func readAndDescribe(text string, format keyfile.Format) string {
	r, err := keyfile.NewReader(strings.NewReader(text), format)
	var got []string
	for err == nil {
		var e keyfile.Entry
		if e, err = r.Next(); err == nil {
			got = append(got, fmt.Sprintf("%s=%s/%d/%v", e.Key, e.Value, e.Flags, e.IsName))
		}
	}
	if fileErr, ok := errors.AsType[*keyfile.Error](err); ok {
		return "refused: " + fileErr.Detail + "; " + fileErr.Hint
	} else if err != io.EOF {
		return err.Error()
	}
	if w := r.Warning(); w != nil {
		got = append(got, "warning: "+w.Hint)
	}
	return strings.Join(got, " ")
}

// Each case gives a file, the format that the user names, and a regular expression for the result of readAndDescribe.
// In base64, Zm9v is "foo", YmFy "bar", b25l "one" and dHdv "two".
func TestReaderDecodesDumpsOrSuggestsAFlag(t *testing.T) {
	const foo, mixed = `"key":"Zm9v","value":"YmFy"`, `{"key":"a","flags":0,"value":"b25l"},{"key":"b","value":"dHdv"}`
	for _, c := range []struct {
		text   string
		format keyfile.Format
		want   string
	}{
		{`{"header":{},"kvs":[{` + foo + `}],"count":1}`, "", "^foo=bar/0/true$"},
		{`{"header":{},"kvs":[{` + foo + `}],"more":true,"count":9}`, "", `refused.*"more":true.*--format etcd`},
		{`{"keys":[{"key":"a","value":"1"}],"more":true}`, "", `refused.*"more":true`},
		{`{"kvs":[{` + foo + `}]}` + "\n" + `{"kvs":[{` + foo + `}]}`, "", "refused.*something follows"},
		{`{"kvs":[{` + foo + `}],"mo`, "", "refused.*cut off"},
		{`{` + foo + `,"create_revision":2,"mod_revision":2,"version":1}`, "", "^foo=bar/0/true$"},
		{`{` + foo + `,"create_revision":"2","mod_revision":"2"}`, "", "refused.*--format etcd"},
		{`{` + foo + `}`, "", "refused.*--format etcd"},
		{`{` + foo + `}`, keyfile.Etcd, "^foo=bar/0/true$"},
		{`{` + foo + `}`, keyfile.JSONLines, "^Zm9v=YmFy/0/false$"},
		{"key,value\nZm9v,YmFy\n", "", "refused.*base64-both"},
		{`[{"key":"locks/a","flags":7,"value":"b25l"}]`, "", "^locks/a=one/7/true$"},
		{`[` + mixed + `]`, "", "refused.*--format consul"},
		{`[{"key":"b","value":"dHdv"},{"key":"a","flags":0,"value":"b25l"}]`, "", "refused.*--format consul"},
		{`[` + mixed + `]`, keyfile.Consul, "^a=one/0/true b=two/0/true$"},
		{`[{"key":"b","value":"dHdv"}]`, "", "refused.*--format consul"},
		{`{"key":"b","value":"dHdv"}`, "", "refused.*--format consul"},
		{`{"key":"b","value":"dHdv"}` + " \n", "", "^b=dHdv/0/false$"},
		{"key,value\nb,dHdv\n", "", "refused.*--format csv"},
		{`{"key":"b","value":"dHdv","first":true,"last":true}`, "", "^b=dHdv/0/false$"},
		{`[{"key":"Zm9v","value":"AAEC/4CB"}]`, "", "refused.*--format etcd"},
		{`[{"key":"Zm9v","value":""}]`, "", "refused.*--format etcd"},
		{`[{"key":"a","value":"dHdv"},{"key":"b","value":"two"}]`, "", "^a=dHdv/0/false b=two/0/false$"},
		{`[{"key":"a","value":"dHdv"},{"key":"b","value":"AAEC"}]`, "", "refused.*--format consul"},
		{`[{"key":"b","value":"AAEC/w=="}]`, "", "refused.*--format consul"},
		{`[{"key":"b","value":"AAEC/4CB"}]`, "", "^b=AAEC/4CB/0/false warning: --format consul"},
		{`{"key":"b","value":"AAEC/w=="}`, "", "^b=AAEC/w==/0/false warning: --format consul"},
		{`{"key":"YQ==","value":"b25l"}` + "\n" + `{"key":"YQAB","value":"dHdv"}`, "", "refused.*--format etcd"},
		{`{"key":"name","mod_revision":2,"value":"test"}`, keyfile.JSONLines, "^name=test/0/false$"},
		{`{"count":1,"header":{},"kvs":[{` + foo + `}]}`, "", "^foo=bar/0/true$"},
		{`[{"key":"dir/","flags":0,"value":null}]`, "", "^dir/=/0/true$"},
		{`[{"key":"name","value":"true"},{"key":"year","value":"2026"}]`, "", "^name=true.*year=2026.*warning"},
		{"key,value\r\na,\"1\r\n2\n3\"\r\n", "", "^a=1\r\n2\n3/0/false$"},
		{strings.Repeat("\x00", 16) + "\xed\xda\x0c\xed\x02", "", "refused: it is an etcd snapshot"},
	} {
		if got := readAndDescribe(c.text, c.format); !regexp.MustCompile(c.want).MatchString(got) {
			t.Errorf("%q as %q: %q, want %q", c.text, c.format, got, c.want)
		}
	}
}

func TestWriterLeavesNoFormulaAndNoControlCharacter(t *testing.T) {
	values := []string{"x;=1+1;", "x\t=1+1", "x\n@SUM(A1)", `x; "+1`, "x|-1", "Zm9v", "a\u202eb", "a\u009b2J", "a\x7f"}
	for _, format := range []keyfile.Format{keyfile.CSV, keyfile.JSONLines} {
		for _, value := range values {
			var b bytes.Buffer
			w := keyfile.NewWriter(&b, format)
			testutil.Must(t, w.Write(keyfile.Entry{Key: value, Value: value}), w.Flush())
			formula := format == keyfile.CSV && regexp.MustCompile(`[;|\t\n][ "]*[=+@-]`).Match(b.Bytes())
			if formula || strings.ContainsAny(b.String(), "\u202e\u009b\x7f") {
				t.Errorf("%q is written as %q", value, &b)
			}
			if got := readAndDescribe(b.String(), ""); got != value+"="+value+"/0/false" {
				t.Errorf("%q comes back as %q", value, got)
			}
		}
	}
}
