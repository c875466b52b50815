package writes

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"paxos/paxos"
	"paxos/test/support/testutil"
)

// transactions are bodies; plain says which of them are read without a decoder.
var transactions = []struct {
	text  string
	plain bool
}{
	{`{"then":[{"put":{"key":"a","value":"1"}}]}`, true},
	{`{"then":[{"put":{"key":"a","value":""}},{"put":{"key":"ü/ ,}]","value":"append"}}]}`, true},
	{" {\t\"then\" : [ {\r\n\"put\": {\"key\": \"a\" , \"value\": \"x\"} } , " +
		"{ \"put\" :{\"key\":\"b\",\"value\":\"y\"}}]\n}\n", true},
	{`{"then":[{"put":{"key":"a","value":"` + strings.Repeat("v", 1<<20) + `"}}]}`, true},
	{`{"then":[{"put":{"key":"a","value":"` + strings.Repeat("v", 1<<20+1) + `"}}]}`, false},
	{`{"then":[{"put":{"key":"` + strings.Repeat("k", 5000) + `","value":""}}]}`, false},
	{`{"then":[{"put":{"key":"a","value":"\u0031"}}]}`, false},
	{`{"then":[{"put":{"key":"a","value":"1"}}]} x`, false},
	{`{"then":[{"put":{"key":"a","value":"1"}},]}`, false},
	{`{"then":[{"put":{"key":"a","value":"1"}}]`, false},
	{`{"then":[{"put":{"key":"a","value":"1`, false},
	{`{"then":[{"put":{"key":"a","value":"1","lease":"1"}}]}`, false},
	{`{"then":[{"put":{"key":"a","key":"b","value":"1"}}]}`, false},
	{`{"then":[{"put":{"value":"1","key":"a"}}]}`, true},
	{`{"then":[{"put":{"key":"","value":"1"}}]}`, false},
	{`{"then":[{"put":{"key":"a","value":1}}]}`, false},
	{`{"then":[{"put":{"key":"a","value":"` + "\xff" + `"}}]}`, false},
	{`{"then":[{"put":{"key":"a","value":"` + "\n" + `"}}]}`, false},
	{`{"then":[{"put":{"key":"a","value":"1"},"delete":{"key":"a"}}]}`, false},
	{`{"then":[{"put":{"key":"a","value":"1"},"put":{"key":"b","value":"1"}}]}`, false},
	{`{"then":[{}]}`, false},
	{`{"then":[{"delete":{"key":"a"}}]}`, false},
	{`{"then":[]}`, false},
	{`{"then":[{"append":{"key":"a","item":{"X":1,"X":1.50}}}]}`, false},
	{`{"\u0074hen":[{"\u0061ppend":{"key":"a","item":[1.50]}}]}`, false},
	{`{"else":[{"put":{"key":"a","value":"1"}}]}`, false},
	{`{}`, false}, {``, false}, {`null`, false},
}

func TestPlainTransactionsAreReadAsTheDecoderReadsThem(t *testing.T) {
	s := newServer(t)
	for _, c := range transactions {
		if plain := s.readsAsTheDecoder(t, []byte(c.text)); plain != c.plain {
			t.Errorf("%.60q is plain: %v", c.text, plain)
		}
	}
}

// readsAsTheDecoder reports whether b was read without a decoder, and fails if the decoder reads
// something else.
func (s *Server) readsAsTheDecoder(t *testing.T, b []byte) (plain bool) {
	t.Helper()
	ops, plain := s.scanPuts(b)
	want, err := s.readAnyTxn(b)
	if plain && (err != nil || !reflect.DeepEqual(ops, want.Then) || len(want.If)+len(want.Else)+len(want.Fences) > 0) {
		t.Errorf("%.200q is read as %v, and by the decoder as %v, %v", b, ops, want, err)
	}
	got, failed := s.readTxn(b)
	if !reflect.DeepEqual(got, want) || (failed == nil) != (err == nil) {
		t.Errorf("%.200q is read as %v, %v, and not as %v, %v", b, got, failed, want, err)
	}
	return plain
}

func FuzzPlainTransactions(f *testing.F) {
	s := newServer(f)
	for _, c := range transactions {
		if len(c.text) < 1000 {
			f.Add([]byte(c.text))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) { s.readsAsTheDecoder(t, b) })
}

// lists are lists of commands, the first three plain, and at the end one plain command.
var lists = []string{
	`{"commands":[]}`, `{"commands":[{"put":{"key":"a","value":"1"}}]}`,
	` { "commands" : [ { "put" : { "value" : "é" , "key" : "" } , "key" : "k" } , {"value":""} ] } `,
	`{"commands":[{"value":"a"},]}`, `{"commands":[{"value":"a"}]}x`, `{"commands":[{"value":"a","value":"b"}]}`,
	`{"commands":[{"value":"\u0061"}]}`,
	`{"commands":[{"put":{"key":"a","value":"1","prev":true}}]}`, `{"commands":[{"delete":{"key":"a"}}]}`,
	`{"commands":[{"value":null}]}`, `{"commands":null}`,
	"{\"commands\":[{\"value\":\"\xff\"}]}", "{\"commands\":[{\"value\":\"a\nb\"}]}", `{"commands":[{"Value":"a"}]}`,
	`{"commands":[{"put":{}}]}`, `{"commands":[{}]}`,
	`{"commands":[{"value":"a"}`, `{"commands"`, `{"put":{"key":"a","value":"1"}}`,
}

func TestPlainCommandsAreReadWithoutADecoder(t *testing.T) {
	for i, plain := range []bool{true, true, true, false, false, false, false, false, false} {
		if _, got := scanCommands([]byte(lists[i])); got != plain {
			t.Errorf("%s is plain: %v", lists[i], got)
		}
	}
	if c, plain := scanCommand([]byte(lists[len(lists)-1])); !plain || c.Put.Key != "a" || *c.Put.Value != "1" {
		t.Errorf("%+v, %v", c, plain)
	}
}

// What is read without a decoder is what the strict decoder reads.
func FuzzPlainCommands(f *testing.F) {
	for _, text := range lists {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if list, plain := scanCommands(b); plain {
			var want struct {
				Commands []commandJSON `json:"commands"`
			}
			if err := paxos.StrictJSON(b, &want); err != nil {
				t.Fatalf("%q is read, and is %v", b, err)
			}
			sameJSON(t, list, want.Commands)
		}
		if one, plain := scanCommand(b); plain {
			var want commandJSON
			if err := paxos.StrictJSON(b, &want); err != nil {
				t.Fatalf("%q is read, and is %v", b, err)
			}
			sameJSON(t, one, want)
		}
	})
}

func sameJSON(t *testing.T, got, want any) {
	t.Helper()
	a, err := json.Marshal(got)
	testutil.Must(t, err)
	b, err := json.Marshal(want)
	testutil.Must(t, err)
	if strings.ReplaceAll(string(a), "null", "[]") != strings.ReplaceAll(string(b), "null", "[]") {
		t.Fatalf("%s is read as %s", b, a)
	}
}
