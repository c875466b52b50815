package main

import (
	"encoding/json"
	"io"
)

// fleet is the state machine: the vehicles that are free, and an index of their places.
type fleet struct {
	free  map[string]point
	index square // follows from free, so no snapshot has it
}

func newFleet() *fleet { return &fleet{free: map[string]point{}, index: square{side: side}} }

// command makes a vehicle free at a place. Without a name, it takes the vehicle nearest to the place and returns its
// name. Taking is a command and not a read, so two passengers never get the same vehicle.
type command vehicle

func (c command) encode() []byte {
	b, _ := json.Marshal(c) // a string and integers never fail
	return b
}

// Apply ignores a bad command. A panic would stop every replica, since all apply it.
func (f *fleet) Apply(encoded []byte) []byte {
	var c command
	if json.Unmarshal(encoded, &c) != nil || !c.At.isOnMap() {
		return nil
	}
	if c.Name == "" {
		name := f.index.nearest(c.At)
		f.take(name)
		return []byte(name)
	}
	f.take(c.Name)
	f.add(vehicle(c))
	return nil
}

func (f *fleet) add(v vehicle) {
	f.free[v.Name] = v.At
	f.index.insert(v)
}

func (f *fleet) take(name string) {
	if at, ok := f.free[name]; ok {
		delete(f.free, name)
		f.index.remove(vehicle{name, at})
	}
}

func (f *fleet) Snapshot(w io.Writer) error { return json.NewEncoder(w).Encode(f.free) }

func (f *fleet) Restore(r io.Reader) error {
	var free map[string]point
	err := json.NewDecoder(r).Decode(&free)
	*f = *newFleet()
	for name, at := range free {
		f.add(vehicle{name, at})
	}
	return err
}
