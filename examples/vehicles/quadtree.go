package main

import (
	"cmp"
	"math"
	"slices"
)

// side is the width and height of the map. Coordinates are integers, because processors may round floats differently.
const side = 1 << 20

// leafSize is how many vehicles a square holds before it is split.
const leafSize = 8

type point struct{ X, Y int64 }

func (p point) isOnMap() bool { return min(p.X, p.Y) >= 0 && max(p.X, p.Y) < side }

type vehicle struct {
	Name string
	At   point
}

// square is a node of a quadtree. The tree's shape depends on the order of past changes and may differ between
// replicas, so no answer may depend on it.
type square struct {
	corner   point
	side     int64
	vehicles []vehicle // of a leaf
	quarters []square  // four, or none in a leaf
}

func (s *square) leafAt(p point) *square {
	for s.quarters != nil {
		half := s.side / 2
		s = &s.quarters[(p.X-s.corner.X)/half+2*((p.Y-s.corner.Y)/half)]
	}
	return s
}

func (s *square) insert(v vehicle) {
	leaf := s.leafAt(v.At)
	if leaf.vehicles = append(leaf.vehicles, v); len(leaf.vehicles) <= leafSize || leaf.side == 1 {
		return
	}
	moved, half := leaf.vehicles, leaf.side/2
	leaf.vehicles = nil
	for i := range int64(4) {
		corner := point{leaf.corner.X + i%2*half, leaf.corner.Y + i/2*half}
		leaf.quarters = append(leaf.quarters, square{corner: corner, side: half})
	}
	for _, v := range moved {
		leaf.insert(v)
	}
}

func (s *square) remove(v vehicle) {
	leaf := s.leafAt(v.At)
	leaf.vehicles = slices.DeleteFunc(leaf.vehicles, func(other vehicle) bool { return other == v })
}

// distance returns the squared distance from p to the nearest point of s.
func (s *square) distance(p point) int64 {
	dx := max(s.corner.X-p.X, p.X-(s.corner.X+s.side-1), 0)
	dy := max(s.corner.Y-p.Y, p.Y-(s.corner.Y+s.side-1), 0)
	return dx*dx + dy*dy
}

// nearest returns the name of the vehicle nearest to p, or "". The lowest name wins a tie.
func (s *square) nearest(p point) (name string) {
	least := int64(math.MaxInt64)
	var visit func(*square)
	visit = func(s *square) {
		if s.distance(p) > least {
			return
		}
		for _, v := range s.vehicles {
			if d := (&square{corner: v.At, side: 1}).distance(p); d < least || d == least && v.Name < name {
				least, name = d, v.Name
			}
		}
		var order []*square
		for i := range s.quarters {
			order = append(order, &s.quarters[i])
		}
		slices.SortFunc(order, func(a, b *square) int { return cmp.Compare(a.distance(p), b.distance(p)) })
		for _, quarter := range order {
			visit(quarter)
		}
	}
	visit(s)
	return name
}
