package custom

import (
	"slices"

	"paxos/internal/base/codec"
	"paxos/internal/rsm"
	"paxos/paxos"
)

// Tenure says which caller of replica.Replica.LeadTask leads a task, a named job of the user's program. It has nothing
// to do with the Paxos leader. It is a lease with a fencing token, called its term (M. Burrows, The Chubby Lock
// Service, section 2.4). Time only decides when the next term may begin. Safety rests on the term, which each command
// of the task's leader carries (see Options). All tasks draw their terms from one sequence.
type Tenure struct {
	Term   uint64
	Holder uint64 // a random id, or 0 after the holder has resigned
	Until  paxos.LogTime
	Task   string // "" before paxos.TasksVersion
}

func (t Tenure) appendNumbers(b []byte) []byte {
	return codec.PutUint(codec.PutUint(codec.PutUint(b, t.Term), t.Holder), t.Until)
}

func readTenureNumbers(r *codec.Reader) Tenure {
	return Tenure{Term: r.Uint("term"), Holder: r.Uint("holder"), Until: paxos.LogTime(r.Uint("time"))}
}

// tenures holds the latest tenure of each task, ordered by term. Frozen states share the slice, so it is never
// modified.
type tenures []Tenure

func (ts tenures) ofTask(task string) Tenure {
	if i := slices.IndexFunc(ts, func(t Tenure) bool { return t.Task == task }); i >= 0 {
		return ts[i]
	}
	return Tenure{}
}

func (ts tenures) hasTerm(term uint64) bool {
	return slices.ContainsFunc(ts, func(t Tenure) bool { return t.Term == term })
}

func (ts tenures) lastTerm() uint64 {
	if len(ts) == 0 {
		return 0
	}
	return ts[len(ts)-1].Term
}

func (ts tenures) append(b []byte, version paxos.Number) []byte {
	if version < paxos.TasksVersion {
		return ts.ofTask("").appendNumbers(b)
	}
	return codec.PutList(b, ts, func(b []byte, t Tenure) []byte { return codec.PutBytes(t.appendNumbers(b), t.Task) })
}

func readTenures(r *codec.Reader, version paxos.Number) (ts tenures) {
	if version < paxos.TasksVersion {
		if t := readTenureNumbers(r); t != (Tenure{}) {
			return tenures{t}
		}
		return nil
	}
	for n := r.Length(4, "tenures"); n > 0 && !r.Failed(); n-- {
		t := readTenureNumbers(r)
		t.Task = r.String("task")
		ts = append(ts, t)
	}
	return ts
}

// Tenure returns the latest tenure of a task, which may have ended, or zero.
func (m *Machine) Tenure(task string) Tenure { return m.state.tenures.ofTask(task) }

// LastTerm returns the latest term of any task.
func (m *Machine) LastTerm() uint64 { return m.state.tenures.lastTerm() }

// Claim begins the next term if the task's current one has ended, or sets the end of the holder's current term.
type Claim struct {
	Term, Holder uint64
	Duration     paxos.LogTime // in milliseconds from now; 0 resigns
	Task         string
}

// Encode returns the body of the command.
func (c Claim) Encode() []byte {
	b := Tenure{Term: c.Term, Holder: c.Holder, Until: c.Duration}.appendNumbers([]byte{rsm.BodyVersion, opClaim})
	if c.Task == "" {
		return b
	}
	return codec.PutBytes(b, c.Task)
}

// Version returns the cluster version that the claim needs.
func (c Claim) Version() paxos.Number {
	if c.Task == "" {
		return paxos.LeadVersion
	}
	return paxos.TasksVersion
}

func decodeClaim(body []byte) (Claim, error) {
	r := codec.NewReader(body[2:])
	t := readTenureNumbers(&r)
	if r.Len() > 0 {
		t.Task = r.String("task")
	}
	return Claim{t.Term, t.Holder, t.Until, t.Task}, r.End(rsm.ErrUnknownCommand)
}

// claim applies a Claim. It returns NotLeading unless the claim renews, resigns or begins a term. A claim that begins a
// term must name the next term of the shared sequence. It also drops the ended tenures of all tasks.
func (m *Machine) claim(c Claim) Status {
	all, old := slices.Clone(m.state.tenures), m.Tenure(c.Task)
	next := Tenure{c.Term, c.Holder, m.Time() + c.Duration, c.Task}
	if c.Duration == 0 {
		next.Holder = 0 // a late renewal must not undo this
	}
	switch {
	case m.Version() < c.Version() || c.Term == 0:
		return NotLeading
	case c.Term == old.Term && c.Holder == old.Holder:
		all[slices.Index(all, old)] = next
	case c.Term == all.lastTerm()+1 && m.Time() >= old.Until:
		all = append(slices.DeleteFunc(all, func(t Tenure) bool { return m.Time() >= t.Until }), next)
	default:
		return NotLeading
	}
	m.state.tenures = all
	return Applied
}
