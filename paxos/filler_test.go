package paxos_test

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"paxos/paxos"
)

// every has one message of each kind that has a binary form.
var every = []paxos.Message{
	paxos.Survey{}, paxos.Surveyed{}, paxos.Prepare{}, paxos.Promise{}, paxos.Accept{}, paxos.Accepted{}, paxos.Nack{},
	paxos.Heartbeat{}, paxos.Heard{}, paxos.Highest{}, paxos.HighestIs{}, paxos.Learn{}, paxos.CatchUp{}, paxos.Chosen{},
	paxos.Voted{}, paxos.Finish{}, paxos.Propose{}, paxos.Proposed{}, paxos.Refused{}, paxos.Notify{}, paxos.Handover{},
	paxos.Init{}, paxos.Initialised{}, paxos.Form{}, paxos.Formed{}, paxos.Enroll{}, paxos.Kept{},
	paxos.StateIs{}, paxos.SnapshotAsk{}, paxos.SnapshotPart{}, paxos.Begin{}, paxos.Configured{},
	paxos.Locate{}, paxos.Route{},
}

// everyRecord has one record of each kind.
var everyRecord = []paxos.Record{paxos.PromisedRecord{}, paxos.AcceptedRecord{}, paxos.FloorRecord{},
	paxos.IdentityRecord{}, paxos.HistoryRecord{}}

// source supplies random numbers: paxos.Dice for fixed seeds, or rapid for inputs that shrink.
type source interface{ Below(n int) int }

type drawn struct{ t *rapid.T }

func (d drawn) Below(n int) int { return rapid.IntRange(0, n-1).Draw(d.t, "n") }

// firstVersion is a source that omits the fields and enum values added in cluster version 2.
type firstVersion struct{ source }

// secondSource is a source that omits the fields added after cluster version 2.
type secondSource struct{ source }

// fourthSource is a source that omits the fields added after cluster version 4.
type fourthSource struct{ source }

// fifthSource is a source that omits the fields added after cluster version 5.
type fifthSource struct{ source }

var (
	sixthVersion  = []string{"StateIs.Era", "Value.Checksums"}
	secondVersion = []string{"Ballot.Config", "Value.Began", "Surveyed.Configuration", "HighestIs.Bound",
		"Identity.Configuration"}
	laterVersions = []string{"Kept.Full", "Propose.Forward"}
	fifthVersion  = []string{"Value.Author", "Surveyed.History", "Promise.History",
		"Highest.History", "Highest.Keep", "HighestIs.History", "HighestIs.Contradicts", "Chosen.History",
		"SnapshotPart.History", "FloorRecord.History", "CatchUp.Digests", "Kept.Spare", "StateIs.Short"}
	firstEnumSizes = map[reflect.Type]int{reflect.TypeFor[paxos.Standing](): 4, reflect.TypeFor[paxos.Reason](): 15}
)

func newDice(seed int) *paxos.Dice {
	d := paxos.Dice(seed)
	return &d
}

// enumSizes holds the number of values of each enumeration.
var enumSizes = map[reflect.Type]int{
	reflect.TypeFor[paxos.Standing](): 6, reflect.TypeFor[paxos.Reason](): 16,
	reflect.TypeFor[paxos.Verdict](): 6, reflect.TypeFor[paxos.Progress](): 4,
}

var (
	texts = []string{"", "a", "<&>", "ção 中 \u2028", "\x00\"\\\n", "\U0001f600", strings.Repeat("k", 256)}
	ids   = []paxos.NodeID{"", "a", "acceptor1", "P-9", paxos.NodeID(strings.Repeat("z", 63))}
	ints  = []uint64{0, 1, 127, 128, 1<<32 - 1, 1 << 32, 1<<53 + 1, 1<<63 - 1, 1 << 63, 1<<64 - 1}
)

// fill sets every field of v to a random value that survives encoding: empty lists are nil, and ids
// and texts are well formed.
func fill(l source, v reflect.Value) {
	if n, ok := enumSizes[v.Type()]; ok {
		if _, old := l.(firstVersion); old {
			n = cmp.Or(firstEnumSizes[v.Type()], n)
		}
		v.SetUint(uint64(l.Below(n)))
		return
	}
	if c, ok := v.Addr().Interface().(**paxos.Configuration); ok {
		*c = drawConfiguration(l)
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(l.Below(2) == 1)
	case reflect.Uint8:
		v.SetUint(uint64(l.Below(256)))
	case reflect.Uint32:
		v.SetUint(uint64(uint32(ints[l.Below(len(ints))])))
	case reflect.Uint64:
		v.SetUint(ints[l.Below(len(ints))])
	case reflect.String:
		if v.Type() == reflect.TypeFor[paxos.NodeID]() {
			v.SetString(string(ids[l.Below(len(ids))]))
		} else {
			v.SetString(texts[l.Below(len(texts))])
		}
	case reflect.Array:
		for i := range v.Len() {
			fill(l, v.Index(i))
		}
	case reflect.Slice:
		if n := l.Below(4); n > 0 {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
			for i := range n {
				fill(l, v.Index(i))
			}
		}
	case reflect.Pointer:
		if l.Below(2) == 1 {
			v.Set(reflect.New(v.Type().Elem()))
			fill(l, v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			name := v.Type().Name() + "." + v.Type().Field(i).Name
			_, first := l.(firstVersion)
			_, second := l.(secondSource)
			_, fourth := l.(fourthSource)
			_, fifth := l.(fifthSource)
			if first && slices.Contains(secondVersion, name) ||
				(first || second) && slices.Contains(laterVersions, name) ||
				(first || second || fourth) && slices.Contains(fifthVersion, name) ||
				(first || second || fourth || fifth) && slices.Contains(sixthVersion, name) {
				continue
			}
			fill(l, v.Field(i))
		}
	default:
		panic(fmt.Sprintf("nothing to fill a %v with", v.Type()))
	}
}

// drawConfiguration returns a valid configuration, because decoding rejects any other.
func drawConfiguration(l source) *paxos.Configuration {
	one := func(number paxos.Number, at paxos.Slot) *paxos.Configuration {
		c := &paxos.Configuration{Number: number, At: at, Since: at,
			Set: paxos.NewSet(members[l.Below(3):], three.Learners)}
		fill(l, reflect.ValueOf(&c.Time).Elem())
		fill(l, reflect.ValueOf(&c.Instead).Elem())
		return c
	}
	c := one(7, 1<<40)
	if l.Below(2) == 1 {
		c.Before, c.Since = one(6, 300), c.Since*paxos.Slot(l.Below(2))
	}
	return c
}

func filled[T any](l source, like T) T {
	v := reflect.New(reflect.TypeOf(like))
	fill(l, v.Elem())
	return v.Elem().Interface().(T)
}

func filledEnvelope(l source, like paxos.Message) paxos.Envelope {
	e := paxos.Envelope{Message: filled(l, like)}
	fill(l, reflect.ValueOf(&e.From).Elem())
	fill(l, reflect.ValueOf(&e.To).Elem())
	fill(l, reflect.ValueOf(&e.Cluster).Elem())
	fill(l, reflect.ValueOf(&e.Config).Elem())
	if _, old := l.(firstVersion); !old {
		fill(l, reflect.ValueOf(&e.At).Elem())
	}
	return e
}

func TestTheListOfMessagesIsComplete(t *testing.T) {
	seen := map[paxos.Kind]bool{}
	for _, m := range every {
		seen[m.Kind()] = true
	}
	known := 0
	for k := paxos.KindLocal + 1; !strings.HasPrefix(k.String(), "unknown("); k++ {
		known++
		if !seen[k] {
			t.Errorf("no message of kind %v is tested", k)
		}
	}
	if known != len(every) {
		t.Errorf("%d kinds have a name, %d messages are tested", known, len(every))
	}
}

func TestEnumSizesAreUpToDate(t *testing.T) {
	for typ, n := range enumSizes {
		if typ == reflect.TypeFor[paxos.Reason]() {
			n++ // no message has OldVersion
		}
		for i := range n + 1 {
			v := reflect.New(typ).Elem()
			v.SetUint(uint64(i))
			unknown := strings.HasPrefix(v.Interface().(fmt.Stringer).String(), "unknown(")
			if unknown != (i == n) {
				t.Errorf("%v(%d): unknown=%v", typ, i, unknown)
			}
		}
	}
}
