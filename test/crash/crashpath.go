package crash

import (
	"fmt"
	"strconv"
	"strings"
)

// crashPath names a crash state: a lifecycle (a node's disk operations, generated from a seed), and where and how each
// start of the node ended. The command's messages call it a "place". An example:
//
//	acceptor:0/105+4!0.1.0.1/4fk/9!0
//
// Lifecycle 0 of an acceptor lost power after 105 changes and 4 sectors of the next write. Of four unsynced changes,
// the second and the fourth survived. The next start died of a failed sync after 4 changes. The start after that lost
// power after 9 changes, and no unsynced change survived.
type crashPath struct {
	kind string
	seed uint64
	ends []runEnd
}

// runEnd says where and how one run of a node ended.
type runEnd struct {
	at      crashPoint
	killed  bool  // only the process died, so its unsynced writes are still visible
	choices []int // the surviving versions; see crashCopy
}

func (p crashPath) then(e runEnd) crashPath {
	p.ends = append(p.ends[:len(p.ends):len(p.ends)], e)
	return p
}

// String returns the path in the form that parseCrashPath reads.
func (p crashPath) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s:%d", p.kind, p.seed)
	for _, e := range p.ends {
		b.WriteString("/" + e.at.String())
		if e.killed {
			b.WriteByte('k')
			continue
		}
		b.WriteByte('!')
		last := len(e.choices)
		for last > 1 && e.choices[last-1] == 0 {
			last--
		}
		for i, c := range e.choices[:last] {
			if i > 0 {
				b.WriteByte('.')
			}
			b.WriteString(strconv.Itoa(c))
		}
	}
	return b.String()
}

// String returns the point as it is written in a crashPath.
func (p crashPoint) String() string {
	text := strconv.Itoa(p.change)
	if p.sectors > 0 {
		text += "+" + strconv.Itoa(p.sectors)
	}
	if p.failed {
		text += "f"
	}
	return text
}

func parseCrashPath(text string) (p crashPath, err error) {
	head, rest, _ := strings.Cut(text, "/")
	kind, seed, ok := strings.Cut(head, ":")
	if p.seed, err = strconv.ParseUint(seed, 10, 64); !ok || err != nil || lifecycleKinds[kind] == nil {
		return p, fmt.Errorf("%q is no place: it begins with acceptor:SEED, learner:SEED or packs:SEED", text)
	}
	p.kind = kind
	if rest == "" {
		return p, nil
	}
	for part := range strings.SplitSeq(rest, "/") {
		e, err := parseEnd(part)
		if err != nil {
			return p, fmt.Errorf("%q is no place: %q is not the end of a start, as 12!0.1, 12+2!0, 12k or 12fk", text,
				part)
		}
		p.ends = append(p.ends, e)
	}
	return p, nil
}

func parseEnd(text string) (e runEnd, err error) {
	where, choices, lostPower := strings.Cut(text, "!")
	if !lostPower {
		if where, e.killed = strings.CutSuffix(where, "k"); !e.killed {
			return e, strconv.ErrSyntax
		}
	}
	where, e.at.failed = strings.CutSuffix(where, "f")
	change, sectors, within := strings.Cut(where, "+")
	if e.at.change, err = strconv.Atoi(change); err == nil && within {
		e.at.sectors, err = strconv.Atoi(sectors)
	}
	if choices == "" || err != nil {
		return e, err
	}
	for c := range strings.SplitSeq(choices, ".") {
		n, err := strconv.Atoi(c)
		if err != nil {
			return e, err
		}
		e.choices = append(e.choices, n)
	}
	return e, nil
}
