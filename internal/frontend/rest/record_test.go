//go:build full

package rest

import (
	"bufio"
	"bytes"
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"paxos/client"
	"paxos/internal/store/storeio"
	"paxos/paxos"
	"paxos/test/support/testutil"
)

// These tests export keys as JSON lines, and post the lines back to /kv. Each line gets an answer of one kind:
// "written" for a key, or the type of its error, such as "bad-request".

// export returns the lines that paxosctl get -o ndjson writes for these keys.
func (w *testCluster) export(t *testing.T, path string) (lines []string) {
	t.Helper()
	status, b := w.client.get(t, path)
	for _, k := range decode[client.Keys](t, status, b, http.StatusOK).Keys {
		line, err := storeio.CompactJSON(k)
		testutil.Must(t, err)
		lines = append(lines, strings.TrimSuffix(string(line), "\n"))
	}
	return lines
}

// postLines posts a body whose length is known, and returns the answers' kinds.
func (w *testCluster) postLines(t *testing.T, path, body string, headers ...string) (list []receivedAnswer,
	kinds string) {
	t.Helper()
	r, b := w.client.call(t, http.MethodPost, path, []byte(body), headers...)
	if r.StatusCode != http.StatusOK {
		t.Fatalf("%s of %.200q: %d %s", path, body, r.StatusCode, b)
	}
	for lines := bufio.NewScanner(bytes.NewReader(b)); lines.Scan(); {
		var a receivedAnswer
		testutil.Must(t, paxos.StrictJSON(lines.Bytes(), &a))
		list, kinds = append(list, a), kinds+a.kind()+" "
	}
	return list, kinds
}

var ndjson = []string{"Content-Type", "application/x-ndjson"}

// fillAndExport fills a store with text, bytes, an empty value and a value that looks like lines. It returns the
// exported lines and the state.
func fillAndExport(t *testing.T, w *testCluster) (lines []string, want string) {
	t.Helper()
	for key, value := range map[string]string{"a": "1", "b/é \"q\"": "x },\r\n{ [y", "c": "\xff\x00", "d": ""} {
		r, b := w.client.call(t, http.MethodPut, "/kv/"+escapedKey(key), []byte(value))
		decode[client.Written](t, r.StatusCode, b, http.StatusOK)
	}
	return w.export(t, "/kv?prefix"), w.dumpKeys(t)
}

func escapedKey(key string) string {
	return strings.NewReplacer(" ", "%20", `"`, "%22", "é", "%C3%A9").Replace(key)
}

// dumpKeys returns the store's keys and values, without revisions.
func (w *testCluster) dumpKeys(t *testing.T) string {
	t.Helper()
	status, b := w.client.get(t, "/kv?prefix")
	out := map[string]string{}
	for _, k := range decode[client.Keys](t, status, b, http.StatusOK).Keys {
		out[k.Key] = k.Text()
	}
	text, err := json.Marshal(out)
	testutil.Must(t, err)
	return string(text)
}

// The test covers the forms in which people save an export.
func TestAnExportCanBePostedBack(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	lines, want := fillAndExport(t, w)
	pretty := ""
	for _, line := range lines {
		var b bytes.Buffer
		testutil.Must(t, json.Indent(&b, []byte(line), "", "  "))
		pretty += b.String() + "\n"
	}
	for what, body := range map[string]string{
		"as it is": strings.Join(lines, "\n") + "\n", "without the last line feed": strings.Join(lines, "\n"),
		"with CR LF": strings.Join(lines, "\r\n") + "\r\n",
		"with CR":    strings.Join(lines, "\r") + "\r", "without separators": strings.Join(lines, ""),
		"with commas": strings.Join(lines, ",\n") + ",\n",
		"with a BOM":  "\xef\xbb\xbf" + strings.Join(lines, "\n"), "with empty rows": "\n" +
			strings.Join(lines, "\n \n\r\n") + "\n\n",
		"as an array": "[" + strings.Join(lines, ",") + "]", "as an array of lines": "\xef\xbb\xbf[\r\n  " +
			strings.Join(lines, ",\r\n  ") + ",\r\n]\r\n",
		"over several lines": pretty, "over several lines with CR LF": strings.ReplaceAll(pretty, "\n", "\r\n"),
		"as an array over several lines": "[\n" + strings.ReplaceAll(pretty, "\n}\n", "\n},\n") + "]",
	} {
		r, b := w.client.call(t, http.MethodDelete, "/kv/?prefix&all", nil)
		decode[client.Written](t, r.StatusCode, b, http.StatusOK)
		w.wantExportRefused(t, body)
		if _, kinds := w.postLines(t, "/kv?import", body, ndjson...); kinds != strings.Repeat("written ", len(lines)) {
			t.Errorf("%s: %s", what, kinds)
		}
		if got := w.dumpKeys(t); got != want {
			t.Errorf("%s: the store is %s, not %s", what, got, want)
		}
	}
}

// wantExportRefused posts an export without ?import, and requires one refusal that leaves the store empty.
func (w *testCluster) wantExportRefused(t *testing.T, body string) {
	t.Helper()
	list, kinds := w.postLines(t, "/kv", body, ndjson...)
	if kinds != "bad-request " || !strings.Contains(list[0].Problem.Hint, "/kv?import") || w.dumpKeys(t) != "{}" {
		t.Errorf("%q without ?import: %s, and the store is %s", body, kinds, w.dumpKeys(t))
	}
}

// Only the first and the last line of paxosctl export differ from commands that append a value to the log.
func TestExportWithoutImportAppendsNoValue(t *testing.T) {
	t.Parallel()
	newTestCluster(t).wantExportRefused(t, `{"key":"a","value":"1","first":true}
{"key":"b","value":"2"}
{"key":"c","value":"3","last":true}`)
}

// Lines of the form {"key":…,"value":…} set keys only if they are posted with ?import. Each is then answered with
// "written". Without ?import, a line's value is appended to the store's log of values, and no key changes. The answer
// is then "sent", and the first one has a hint that mentions ?import.
func TestLinesOfKeysAndValuesAreImported(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	body := `{"key":"a","value":"1"}` + "\n" + `{"key":"b","value":null,"value_base64":"/w=="}`
	for _, headers := range [][]string{ndjson, {"Content-Type", "application/x-www-form-urlencoded"}, nil} {
		if _, kinds := w.postLines(t, "/kv?import&timeout=5s", body, headers...); kinds != "written written " {
			t.Errorf("%v: %s", headers, kinds)
		}
	}
	if got := w.dumpKeys(t); got != `{"a":"1","b":"\ufffd"}` {
		t.Errorf("the store is %s", got)
	}
	list, kinds := w.postLines(t, "/kv",
		`{"key":"a","value":"2"}`+"\n"+`{"key":"c","value":"2"}`+"\n"+body[strings.IndexByte(body, '\n'):], ndjson...)
	if kinds != "sent sent bad-request " || !strings.Contains(list[0].Hint, "/kv?import") || list[1].Hint != "" {
		t.Errorf("%s: %+v", kinds, list)
	}
	if status, b := w.client.post(t, "/kv?import=false", body); status != http.StatusBadRequest {
		t.Errorf("?import=false was read line by line: %d %s", status, b)
	}
	if list, _ := w.postLines(t, "/send", `{"key":"d","value":"2"}`+"\n", ndjson...); list[0].Hint != "" {
		t.Errorf("/send returned a hint: %+v", list)
	}
	if _, b := w.client.get(t, "/kv/a"); string(b) != "1" {
		t.Errorf("a value of the log changed a key: %s", b)
	}
}

// Each refused line gets an answer with the reason. The other lines are still imported.
func TestImportNamesTheRefusedLines(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	revisions := `,"create_revision":"2","mod_revision":"2","version":"1"}`
	for line, want := range map[string]string{
		`{"key":"a","value":"1","lease":"0000000000000abc"` +
			revisions: "first grant the lease again under its id",
		`{"key":"values/00000000000000000001-000000","value":"1"` +
			revisions: `post {\"value\":\"…\"}`,
		`{"key":"locks/l/0000000000000abc","value":"","lease":"0000000000000abc"` +
			revisions: "locks and elections are not imported",
		`{"key":"elections/l/0000000000000abc","value":"","lease":"0000000000000abc"` +
			revisions: "locks and elections are not imported",
		`{"key":"a"` + revisions:                                   "without values cannot be written",
		`{"key":"","value":"1"` + revisions:                        "a key is needed",
		`{"key":"a","value":"1","value_base64":"MQ=="` + revisions: "exclude each other",
	} {
		list, kinds := w.postLines(t, "/kv?import", line+"\n"+`{"key":"z","value":"1"`+revisions, ndjson...)
		if !strings.HasSuffix(kinds, " written ") || list[0].Problem == nil {
			t.Fatalf("%s: %s", line, kinds)
		}
		if detail, _ := storeio.CompactJSON(list[0].Problem); !strings.Contains(string(detail), want) {
			t.Errorf("%s: %s does not say %s", line, detail, want)
		}
	}
	for body, want := range map[string]string{`{"value":"1"}`: "a key is needed",
		`{"put":{"key":"a","value":"1"}}`: "put", `{"keys":[]}`: "jq -c '.keys[]'"} {
		list, _ := w.postLines(t, "/kv?import", body)
		if detail, _ := storeio.CompactJSON(list[0].Problem); !strings.Contains(string(detail), want) {
			t.Errorf("%s: %s does not say %s", body, detail, want)
		}
	}
	if got := w.dumpKeys(t); got != `{"z":"1"}` {
		t.Errorf("the store is %s", got)
	}
}

// Each case maps a malformed body to the kinds of the answers, in order, and a part of the error's text. The commands
// before the error are written. In a body of lines, an error ends only its own line.
func TestMalformedBodyEndsAtItsFirstError(t *testing.T) {
	t.Parallel()
	w := newTestCluster(t)
	putCommand := `{"put":{"key":"a","value":"1"}}`
	for body, want := range map[string][2]string{
		"\xff\xfe{\x00": {"bad-request ", "UTF-16"},
		"[" + putCommand + "," + putCommand: {"written written bad-request ",
			"the list of commands is not closed"},
		"[" + putCommand + `,{"put":`:                {"written bad-request ", "the last command is incomplete"},
		"[" + putCommand + `,"x"]`:                   {"written bad-request ", `unexpected '\"': each command must`},
		"[" + putCommand + "]]":                      {"written bad-request ", `unexpected ']': each command must`},
		"{\n\"put\":":                                {"bad-request ", "the last command is incomplete"},
		putCommand + putCommand + "x\n" + putCommand: {"bad-request written ", "something follows"},
		putCommand + `{"putt":1}` + "\n":             {"bad-request ", "something follows"},
		`{"put":` + "\n" + putCommand:                {"bad-request written ", "ends too early"},
		"[" + putCommand + `,{"putt":1}]`:            {"written bad-request ", "putt"},
	} {
		list, kinds := w.postLines(t, "/kv", body, ndjson...)
		detail := ""
		for _, a := range list {
			if a.Problem != nil {
				b, err := storeio.CompactJSON(a.Problem)
				testutil.Must(t, err)
				detail += string(b)
			}
		}
		if kinds != want[0] || !strings.Contains(detail, want[1]) {
			t.Errorf("%q: %s%s", body, kinds, detail)
		}
	}
	r, b := w.client.call(t, http.MethodPost, "/kv", []byte(putCommand+"\n"+putCommand), "Content-Type",
		"application/x-www-form-urlencoded")
	wantProblem(t, "lines without their type", r, b, http.StatusBadRequest, "Content-Type: application/x-ndjson",
		"--data-binary")
}
