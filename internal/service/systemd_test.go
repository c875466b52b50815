package service

import (
	"context"
	"errors"
	"testing"

	"paxos/internal/frontend/rest"
)

type fixedHealth struct {
	live, ready error
	obstacle    string
}

func (h fixedHealth) CheckLive() error                 { return h.live }
func (h fixedHealth) CheckReady(context.Context) error { return h.ready }
func (h fixedHealth) Judge(context.Context) rest.Judgement {
	return rest.Judgement{Obstacle: h.obstacle}
}

func TestOnlyAStuckNodeMissesTheWatchdog(t *testing.T) {
	alone := rest.Judgement{Obstacle: "alone"}.Err().Error()
	for want, h := range map[string]fixedHealth{
		"STATUS=stuck":                               {live: errors.New("stuck")},
		"WATCHDOG=1\nSTATUS=far; behind":             {ready: errors.New("far\nbehind")},
		"WATCHDOG=1\nSTATUS=" + alone + "; starting": {obstacle: "alone", ready: errors.New("starting")},
		"WATCHDOG=1\nSTATUS=" + alone:                {obstacle: "alone"},
		"WATCHDOG=1\nREADY=1\nSTATUS=ready":          {},
	} {
		if got, _ := systemdState(t.Context(), h); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
