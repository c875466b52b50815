package service

import (
	"context"
	"errors"
	"testing"

	"paxos/internal/node/routes"
)

// fixedHealth is a healthChecker with fixed results. obstacle says why writes fail, or is "".
type fixedHealth struct {
	live, ready, room error
	obstacle          string
}

func (h fixedHealth) CheckLive() error                 { return h.live }
func (h fixedHealth) CheckReady(context.Context) error { return h.ready }
func (h fixedHealth) CheckRoom(context.Context) error  { return h.room }
func (h fixedHealth) Judge(context.Context) routes.WriteStatus {
	return routes.WriteStatus{Obstacle: h.obstacle}
}

func TestOnlyAStuckNodeMissesTheWatchdog(t *testing.T) {
	alone := routes.WriteStatus{Obstacle: "alone"}.Err().Error()
	for want, h := range map[string]fixedHealth{
		"STATUS=stuck":                               {live: errors.New("stuck")},
		"WATCHDOG=1\nSTATUS=far; behind":             {ready: errors.New("far\nbehind")},
		"WATCHDOG=1\nSTATUS=" + alone + "; starting": {obstacle: "alone", ready: errors.New("starting")},
		"WATCHDOG=1\nSTATUS=" + alone:                {obstacle: "alone"},
		"WATCHDOG=1\nREADY=1\nSTATUS=full":           {room: errors.New("full")},
		"WATCHDOG=1\nREADY=1\nSTATUS=ready":          {},
	} {
		if got, _ := systemdState(t.Context(), h); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
