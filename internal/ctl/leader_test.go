package ctl

import (
	"strings"
	"testing"
)

// The chosen watermark is the first slot that is not known to be chosen.
func TestLeaderLabelsTheWatermarkChosenBelow(t *testing.T) {
	addr := serveJSON(t, 200, map[string]any{
		"node":             "proposer1",
		"leader":           "proposer1",
		"leading":          true,
		"chosen_watermark": "16",
	})
	args := []string{"leader", "--endpoints", addr, "--proposers", addr}
	got := run(t.Context(), nil, args...)
	head, row, _ := strings.Cut(got.stdout, "\n")
	if column := strings.Index(head, "CHOSEN BELOW"); column < 0 || !strings.HasPrefix(row[column:], "16 ") {
		t.Errorf("want 16 under CHOSEN BELOW: %v", got)
	}
	got = run(t.Context(), nil, append(args, "-o", "json")...)
	if !strings.Contains(strings.ReplaceAll(got.stdout, " ", ""), `"chosen_watermark":"16"`) {
		t.Errorf("want the field chosen_watermark: %v", got)
	}
}
