package sim

import "math/rand/v2"

// layout says how the nodes of a world are placed, and whether an operator changes its members.
type layout int

const (
	fixedNodes    layout = iota // single nodes, whose members never change
	changingNodes               // single nodes, with spares
	wholeMachines               // three or five machines, whose members change only by healing
)

// variant is the kind of cluster that a world (one simulated run) has.
type variant struct {
	layout     layout
	hasPacks   bool
	hasUpgrade bool
}

// variantOf returns the variant of a seed. Half of the worlds have machines, a third changing nodes, and a sixth fixed
// nodes. Independently, half have packs, and a tenth have an upgrade. Each choice uses its own digit of the seed, so
// that any 120 consecutive seeds have exactly this mix.
func variantOf(seed uint64) variant {
	v := variant{layout: changingNodes, hasPacks: seed/2%2 == 1, hasUpgrade: seed/4%10 == 1}
	if seed%2 == 0 {
		v.layout = wholeMachines
	} else if seed%3 == 0 {
		v.layout = fixedNodes
	}
	return v
}

// Draw returns the scenario of a seed. Each seed chooses its own cluster, network and mixture of faults, and leaves
// most kinds of fault out. A few kinds alone expose bugs that many kinds together hide (Groce et al., Swarm Testing,
// ISSTA 2012, section 2).
func Draw(seed uint64) Scenario { return variantOf(seed).draw(seed) }

// DrawChanging is Draw for a world of single nodes whose members change.
func DrawChanging(seed uint64) Scenario { return drawLayout(seed, changingNodes) }

// DrawMachines is Draw for a world of three or five machines.
func DrawMachines(seed uint64) Scenario { return drawLayout(seed, wholeMachines) }

// DrawPacks is Draw for a world whose values move to tiny packs at a random slot.
func DrawPacks(seed uint64) Scenario {
	v := variantOf(seed)
	v.hasPacks = true
	return v.draw(seed)
}

func drawLayout(seed uint64, l layout) Scenario {
	v := variantOf(seed)
	v.layout = l
	return v.draw(seed)
}

func (v variant) draw(seed uint64) Scenario {
	s := drawNodes(seed)
	switch v.layout {
	case changingNodes:
		s.drawMembers()
	case wholeMachines:
		s.drawMachines()
	}
	if v.hasPacks {
		s.drawPacks()
	}
	s.InterimTicks = oneOf(rand.New(rand.NewPCG(seed, 0x171e)), 0, 0, 5, 40)
	s.FinishTicks = oneOf(rand.New(rand.NewPCG(seed, 0xf1415)), 0, 0, 4)
	s.Quotas = rand.New(rand.NewPCG(seed, 0x9407a)).IntN(6) == 0
	if v.hasUpgrade {
		s.UpgradeAt = s.Safety/4 + rand.New(rand.NewPCG(seed, 0x4a15e)).Int64N(s.Safety/2)
	}
	return s
}

// countVariant adds the scenario to the counts of its variant.
func (c *Counts) countVariant(s *Scenario) {
	count := func(n *int64, applies bool) {
		if applies {
			*n++
		}
	}
	count(&c.SeedsWithFixedMembers, s.Members == nil)
	count(&c.SeedsWithMachines, s.Machines)
	count(&c.SeedsWithPacks, s.Packs != nil)
	count(&c.SeedsWithMachinesAndPacks, s.Machines && s.Packs != nil)
	count(&c.SeedsWithUpgrade, s.UpgradeAt > 0)
}

// variantCounts returns, by name, how many worlds of each variant were run.
func (s *Sums) variantCounts() map[string]int64 {
	return map[string]int64{
		"seeds born at the newest version": s.Seeds - s.SeedsWithUpgrade,
		"seeds with an upgrade":            s.SeedsWithUpgrade,
		"seeds with fixed members":         s.SeedsWithFixedMembers,
		"seeds with machines":              s.SeedsWithMachines,
		"seeds with packs":                 s.SeedsWithPacks,
		"seeds with machines and packs":    s.SeedsWithMachinesAndPacks,
	}
}
