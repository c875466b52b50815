//go:build full

package bench

import (
	"encoding/json"
	"testing"
)

func TestBenchJSONFormatIsStable(t *testing.T) {
	b, err := json.Marshal((&benchmark{options: &options{operation: opMixed}, lostCount: 1,
		lost: []lostValue{{}}}).result(false))
	zeroStats := `"count":0,"per_second":0,"bytes":0,"megabytes_per_second":0,` +
		`"p50_ms":0,"p99_ms":0,"p99_9_ms":0,"longest_ms":0,"refused":0,"unknown":0}`
	want := `{"prefix":"","clients":0,"keys_per_client":0,"size":0,"seconds":0,"consistency":"linearizable",` +
		`"operations":[{"operation":"put",` + zeroStats +
		`,{"operation":"get",` + zeroStats + `,{"operation":"all",` + zeroStats + `],"read_back":0,"lost":1,` +
		`"lost_values":[{"key":"","acknowledged":null,"read":null}],"kept":true,"interrupted":false}`
	if err != nil || string(b) != want {
		t.Errorf("%v: %s\nwant %s", err, b, want)
	}
}
