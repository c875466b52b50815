package backup

import (
	"strings"
	"testing"
	"time"

	"paxos/test/support/testutil"
)

func TestParseMoment(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	testutil.Must(t, err)
	now := time.Date(2026, 12, 1, 13, 0, 0, 0, berlin)
	for text, want := range map[string]string{
		"10 minutes ago":              "2026-12-01 11:50:00 UTC",
		" 1h30m Ago":                  "2026-12-01 10:30:00 UTC",
		"an hour and 5 mins ago":      "2026-12-01 10:55:00 UTC",
		"1.5 days ago":                "2026-11-30 00:00:00 UTC",
		"90s":                         "2026-12-01 11:58:30 UTC",
		"2026-11-30T10:00:00Z":        "2026-11-30 10:00:00 UTC",
		"2026-11-30t10:00:00.25z":     "2026-11-30 10:00:00 UTC",
		"2026-11-30T10:00:00-05:00":   "2026-11-30 15:00:00 UTC",
		"2026-11-30 10:00:07 UTC":     "2026-11-30 10:00:07 UTC",
		"2026-11-30 9:05":             "2026-11-30 08:05:00 UTC",
		"2026-07-01 12:00:00":         "2026-07-01 10:00:00 UTC",
		"2026-10-25 02:30:00 +02:00":  "2026-10-25 00:30:00 UTC",
		"2026-10-25 03:30":            "2026-10-25 02:30:00 UTC",
		"2026-10-25 02:30":            "twice: add +02:00 or +01:00",
		"2026-03-29 02:30":            "skipped",
		"2026-11-30 10:00 CST":        "CST is ambiguous",
		"2026-11-30 10:00 Asia/Tokyo": "2026-11-30 01:00:00 UTC",
		"2026-11-30 10:00 Asia/Tokio": "no zone Asia/Tokio",
		"2026-11-30 10:00 pm":         "24-hour clock",
		"2026-12-01 13:00:01":         "in the future",
		"2026-02-30 10:00":            "no such date",
		"2026-11-30":                  "a time of day",
		"12:00":                       "year-month-day",
		"03/04/2026 10:00":            "year-month-day",
		"2 months ago":                "a length of time",
		"6M ago":                      "M is ambiguous",
		"10 ago":                      "a length of time",
		"99999999 weeks ago":          "a length of time",
		"":                            "a length of time",
	} {
		moment, err := parseMoment(text, now)
		got := utcTime(moment)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: want %q, got %q", text, want, got)
		}
	}
}

func TestLocalTimeIsRefusedUnderAZoneThatGoCannotLoad(t *testing.T) {
	t.Setenv("TZ", "BRT3")
	now := time.Date(2026, 12, 1, 13, 0, 0, 0, time.UTC) // Go falls back to UTC
	if _, err := parseMoment("2026-11-30 10:00", now); err == nil || !strings.Contains(err.Error(), "TZ=BRT3") {
		t.Error(err)
	}
	_, err := parseMoment("2026-11-30 10:00 -03:00", now)
	testutil.Must(t, err)
}
