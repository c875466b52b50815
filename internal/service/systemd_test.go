package service

import (
	"context"
	"errors"
	"testing"
)

type fixedHealth struct{ live, ready error }

func (h fixedHealth) CheckLive() error                 { return h.live }
func (h fixedHealth) CheckReady(context.Context) error { return h.ready }

func TestOnlyAStuckNodeMissesTheWatchdog(t *testing.T) {
	for want, h := range map[string]fixedHealth{
		"STATUS=stuck":                      {live: errors.New("stuck")},
		"WATCHDOG=1\nSTATUS=far behind":     {ready: errors.New("far\nbehind")},
		"WATCHDOG=1\nREADY=1\nSTATUS=ready": {},
	} {
		if got, _ := systemdState(t.Context(), h); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
