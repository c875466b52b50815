package sleep

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestTriesDoubleThePauseUntilTheContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 12*time.Second)
		defer cancel()
		begun := time.Now()
		for _, want := range [][]float64{{0, 1, 3, 7, 11}, {12}} { // an ended context still gets one try
			var seconds []float64
			for range Tries(ctx, time.Second, 4*time.Second) {
				seconds = append(seconds, time.Since(begun).Seconds())
			}
			if !slices.Equal(seconds, want) {
				t.Errorf("tries at the seconds %v, want %v", seconds, want)
			}
		}
	})
}
