package ctl

import (
	"encoding/json"
	"net/http"
	"strconv"
	"testing"

	"paxos/client"
)

// Pages without values may be longer than pages with them, because a page is bounded in bytes too.
func TestAnExportHasEveryValueWhereverPagesEnd(t *testing.T) {
	keys := []string{"a", "elections/1", "elections/2", "f", "locks/1", "locks/2", "m", "values/1", "values/2", "z"}
	want := ""
	for _, key := range []string{"a", "f", "m", "z"} {
		want += `{"key":"` + key + `","value":"1"}` + "\n"
	}
	for withValues := 1; withValues <= 5; withValues++ {
		for keysOnly := withValues; keysOnly <= 7; keysOnly++ {
			at := made(t, func(w http.ResponseWriter, r *http.Request) {
				from, _ := strconv.Atoi(r.URL.Query().Get("page"))
				size, value := withValues, text("1")
				if r.URL.Query().Has("keys_only") {
					size, value = keysOnly, nil
				}
				answer := client.Keys{Freshness: client.Freshness{Revision: 7, SessionToken: "07"}}
				for _, key := range keys[from:min(from+size, len(keys))] {
					answer.Keys = append(answer.Keys, client.KV{Key: key, Value: value})
				}
				if from+size < len(keys) {
					answer.Page = strconv.Itoa(from + size)
				}
				_ = json.NewEncoder(w).Encode(answer)
			})
			if got := run(t.Context(), nil, "export", "--endpoints", at); got.code != ExitOK || got.out != want {
				t.Errorf("pages of %d keys, %d without values: %v", withValues, keysOnly, got)
			}
		}
	}
}
