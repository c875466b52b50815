//go:build full

package main

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"paxos/replica/replicatest"
)

// randomCommand uses only a few places, so that distances tie and vehicles share a place.
func randomCommand(r *rand.Rand) command {
	c := command{At: point{r.Int64N(8) * side / 8, r.Int64N(8) * side / 8}}
	if r.IntN(4) > 0 {
		c.Name = fmt.Sprint("car", r.IntN(200))
	}
	return c
}

func TestNearestEqualsASearchOfAllVehicles(t *testing.T) {
	f, r := newFleet(), rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		c, want := randomCommand(r), ""
		distance := func(name string) int64 {
			dx, dy := f.free[name].X-c.At.X, f.free[name].Y-c.At.Y
			return dx*dx + dy*dy
		}
		if c.Name == "" && len(f.free) > 0 {
			want = slices.MinFunc(slices.Collect(maps.Keys(f.free)), func(a, b string) int {
				return cmp.Or(cmp.Compare(distance(a), distance(b)), cmp.Compare(a, b))
			})
		}
		if got := string(f.Apply(c.encode())); got != want {
			t.Fatalf("%+v returns %q, want %q", c, got, want)
		}
	}
}

func TestFleetSurvivesSimulation(t *testing.T) {
	replicatest.Simulate(t, replicatest.Simulation[*fleet]{
		New:     newFleet,
		Command: func(r *rand.Rand) []byte { return randomCommand(r).encode() },
		State:   func(f *fleet) any { return f.free }, // the shape of the index depends on its history
		Seeds:   3,
	})
}

func TestAPIGivesEachVehicleToOnePassenger(t *testing.T) {
	c := replicatest.NewCluster(t, 3, newFleet)
	for i, step := range [][2]string{
		{"PUT /vehicles/red?at=10,10", "200"},
		{"PUT /vehicles/blue?at=500,500", "200"},
		{"GET /nearest?at=400,400", "200 blue"},
		{"POST /nearest?at=400,400", "200 blue"},
		{"POST /nearest?at=400,400", "200 red"},
		{"GET /nearest?at=400,400", "404 no vehicle is free"},
		{"GET /nearest?at=-1,4", "400 at must be X,Y, each from 0 to 1048575"},
	} {
		method, target, _ := strings.Cut(step[0], " ")
		w := httptest.NewRecorder()
		newAPI(c.Replicas[i%3], c.Machines[i%3]).ServeHTTP(w, httptest.NewRequest(method, target, nil))
		if got := strings.TrimSpace(fmt.Sprint(w.Code, " ", w.Body)); got != step[1] {
			t.Errorf("%s: got %q, want %q", step[0], got, step[1])
		}
	}
}
