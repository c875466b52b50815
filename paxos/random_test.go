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

// allMessages has one message of each kind that has a binary form.
var allMessages = []paxos.Message{
	paxos.Survey{}, paxos.Surveyed{}, paxos.Prepare{}, paxos.Promise{}, paxos.Accept{}, paxos.Accepted{}, paxos.Nack{},
	paxos.Heartbeat{}, paxos.Heard{}, paxos.Highest{}, paxos.HighestIs{}, paxos.Learn{}, paxos.CatchUp{},
	paxos.Chosen{},
	paxos.Voted{}, paxos.Finish{}, paxos.Propose{}, paxos.Proposed{}, paxos.Refused{}, paxos.Notify{}, paxos.Handover{},
	paxos.Init{}, paxos.Initialised{}, paxos.Form{}, paxos.Formed{}, paxos.Enroll{}, paxos.Kept{},
	paxos.StateIs{}, paxos.SnapshotAsk{}, paxos.SnapshotPart{}, paxos.Begin{}, paxos.Configured{},
	paxos.Locate{}, paxos.Route{},
}

// allRecords has one record of each kind.
var allRecords = []paxos.Record{paxos.PromisedRecord{}, paxos.AcceptedRecord{}, paxos.FloorRecord{},
	paxos.IdentityRecord{}, paxos.HistoryRecord{}}

// source supplies random numbers: paxos.Dice for fixed seeds, or rapid for inputs that shrink.
type source interface{ Below(n int) int }

type rapidSource struct{ t *rapid.T }

func (d rapidSource) Below(n int) int { return rapid.IntRange(0, n-1).Draw(d.t, "n") }

// version1Source is a source that omits the fields and enum values added in cluster version 2.
type version1Source struct{ source }

// version2Source is a source that omits the fields added after cluster version 2.
type version2Source struct{ source }

// version4Source is a source that omits the fields added after cluster version 4.
type version4Source struct{ source }

// version5Source is a source that omits the fields added after cluster version 5.
type version5Source struct{ source }

// These list the fields that each cluster version added, and the sizes of the enumerations in version 1.
var (
	version6Fields = []string{"StateIs.Era", "Value.Checksums"}
	version2Fields = []string{"Ballot.Config", "Value.Began", "Surveyed.Configuration", "HighestIs.Bound",
		"Identity.Configuration"}
	version3And4Fields = []string{"Kept.Full", "Propose.Forward"}
	version5Fields     = []string{"Value.Author", "Surveyed.History", "Promise.History",
		"Highest.History", "Highest.Keep", "HighestIs.History", "HighestIs.Contradicts", "Chosen.History",
		"SnapshotPart.History", "FloorRecord.History", "CatchUp.Digests", "Kept.Spare", "StateIs.Short"}
	version1EnumSizes = map[reflect.Type]int{reflect.TypeFor[paxos.Standing](): 4, reflect.TypeFor[paxos.Reason](): 15}
)

func newSeededSource(seed int) *paxos.Dice {
	d := paxos.Dice(seed)
	return &d
}

// enumSizes holds the number of values of each enumeration.
var enumSizes = map[reflect.Type]int{
	reflect.TypeFor[paxos.Standing](): 6, reflect.TypeFor[paxos.Reason](): 16,
	reflect.TypeFor[paxos.Verdict](): 6, reflect.TypeFor[paxos.Progress](): 4,
}

var (
	sampleTexts = []string{"", "a", "<&>", "ção 中 \u2028", "\x00\"\\\n", "\U0001f600", strings.Repeat("k", 256)}
	sampleIDs   = []paxos.NodeID{"", "a", "acceptor1", "P-9", paxos.NodeID(strings.Repeat("z", 63))}
	sampleInts  = []uint64{0, 1, 127, 128, 1<<32 - 1, 1 << 32, 1<<53 + 1, 1<<63 - 1, 1 << 63, 1<<64 - 1}
)

// fill sets every field of v to a random value that survives encoding: empty lists are nil, and ids
// and texts are well formed.
func fill(src source, v reflect.Value) {
	if n, ok := enumSizes[v.Type()]; ok {
		if _, old := src.(version1Source); old {
			n = cmp.Or(version1EnumSizes[v.Type()], n)
		}
		v.SetUint(uint64(src.Below(n)))
		return
	}
	if c, ok := v.Addr().Interface().(**paxos.Configuration); ok {
		*c = randomConfiguration(src)
		return
	}
	switch v.Kind() {
	case reflect.Bool:
		v.SetBool(src.Below(2) == 1)
	case reflect.Uint8:
		v.SetUint(uint64(src.Below(256)))
	case reflect.Uint32:
		v.SetUint(uint64(uint32(sampleInts[src.Below(len(sampleInts))])))
	case reflect.Uint64:
		v.SetUint(sampleInts[src.Below(len(sampleInts))])
	case reflect.String:
		if v.Type() == reflect.TypeFor[paxos.NodeID]() {
			v.SetString(string(sampleIDs[src.Below(len(sampleIDs))]))
		} else {
			v.SetString(sampleTexts[src.Below(len(sampleTexts))])
		}
	case reflect.Array:
		for i := range v.Len() {
			fill(src, v.Index(i))
		}
	case reflect.Slice:
		if n := src.Below(4); n > 0 {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
			for i := range n {
				fill(src, v.Index(i))
			}
		}
	case reflect.Pointer:
		if src.Below(2) == 1 {
			v.Set(reflect.New(v.Type().Elem()))
			fill(src, v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			name := v.Type().Name() + "." + v.Type().Field(i).Name
			_, isV1 := src.(version1Source)
			_, isV2 := src.(version2Source)
			_, isV4 := src.(version4Source)
			_, isV5 := src.(version5Source)
			if isV1 && slices.Contains(version2Fields, name) ||
				(isV1 || isV2) && slices.Contains(version3And4Fields, name) ||
				(isV1 || isV2 || isV4) && slices.Contains(version5Fields, name) ||
				(isV1 || isV2 || isV4 || isV5) && slices.Contains(version6Fields, name) {
				continue
			}
			fill(src, v.Field(i))
		}
	default:
		panic(fmt.Sprintf("nothing to fill a %v with", v.Type()))
	}
}

// randomConfiguration returns a valid configuration, because decoding rejects any other.
func randomConfiguration(src source) *paxos.Configuration {
	newConfig := func(number paxos.Number, at paxos.Slot) *paxos.Configuration {
		c := &paxos.Configuration{Number: number, At: at, Since: at,
			Set: paxos.NewSet(memberDisks[src.Below(3):], threeSeeds.Learners)}
		fill(src, reflect.ValueOf(&c.Time).Elem())
		fill(src, reflect.ValueOf(&c.Instead).Elem())
		return c
	}
	c := newConfig(7, 1<<40)
	if src.Below(2) == 1 {
		c.Before, c.Since = newConfig(6, 300), c.Since*paxos.Slot(src.Below(2))
	}
	return c
}

// randomValue returns a random value with the dynamic type of prototype.
func randomValue[T any](src source, prototype T) T {
	v := reflect.New(reflect.TypeOf(prototype))
	fill(src, v.Elem())
	return v.Elem().Interface().(T)
}

func randomEnvelope(src source, prototype paxos.Message) paxos.Envelope {
	e := paxos.Envelope{Message: randomValue(src, prototype)}
	fill(src, reflect.ValueOf(&e.From).Elem())
	fill(src, reflect.ValueOf(&e.To).Elem())
	fill(src, reflect.ValueOf(&e.Cluster).Elem())
	fill(src, reflect.ValueOf(&e.Config).Elem())
	if _, old := src.(version1Source); !old {
		fill(src, reflect.ValueOf(&e.At).Elem())
	}
	return e
}

func TestTheListOfMessagesIsComplete(t *testing.T) {
	seen := map[paxos.Kind]bool{}
	for _, m := range allMessages {
		seen[m.Kind()] = true
	}
	known := 0
	for k := paxos.KindLocal + 1; !strings.HasPrefix(k.String(), "unknown("); k++ {
		known++
		if !seen[k] {
			t.Errorf("no message of kind %v is tested", k)
		}
	}
	if known != len(allMessages) {
		t.Errorf("%d kinds have a name, %d messages are tested", known, len(allMessages))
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
