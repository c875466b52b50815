package kv

import (
	"cmp"
	"hash/maphash"
	"math"
	"slices"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// ledger is the idempotency keys of a class, and what each stands for, in the
// order in which they were noted: the first is forgotten first. Under load there
// are half a million of them, and a collector has to look at whatever has
// pointers; so a note is the bytes that it has in a snapshot, on pages.
//
// A copy of a ledger shares its pages, and sees only what is between its own
// bounds. The machine writes beyond those.
type ledger struct {
	// Notes have numbers, which go around. Where a page ended early, some are left out.
	first, end uint32
	base       uint32 // the number at which the first page begins
	pages      []*page
	held       int    // pages that are dropped, and that the list still holds
	text       []byte // of the last page
	count      int
	bytes      int // the size of all notes
	// places leads from a key's hash to the last note that has it. A copy has none,
	// and looks through all hashes.
	places map[uint32]uint32
}

// A page ends when it is full, or has so much text. A large note is then the last
// one on its page, whose memory is free as soon as that is forgotten.
const (
	pageSize = 128
	pageText = 64 << 10 // bytes
)

type page struct {
	hashes [pageSize]uint32
	notes  [pageSize]noted
	// Set when there is a page after it: its text, and how many notes it has.
	text []byte
	used uint32
}

// noted is what is asked of a note when it is forgotten, and where it is.
type noted struct {
	slot paxos.Slot
	used paxos.LogTime
	size uint32
	end  uint32 // of its text, on its page
	back uint32 // so many numbers before it there was one of the same hash; 0: never
}

// keyNote is a note that was read, or is to be made.
type keyNote struct {
	key     string
	body    digest // of the first one's; zero if burnt before any came
	used    paxos.LogTime
	outcome paxos.Outcome
}

// keyNoteRoom is what a note takes, about, besides what it holds.
const keyNoteRoom = 128

func (k *keyNote) size() int { return keyNoteRoom + len(k.key) + len(k.outcome.Result) }

// follows reports whether this note may be the next one after another in a snapshot:
// they are in it by class, and as they were noted. One command may note many keys.
func (k *keyNote) follows(other *keyNote) bool {
	a, b := &other.outcome, &k.outcome
	return cmp.Or(cmp.Compare(classOf(other.key), classOf(k.key)), cmp.Compare(a.Slot, b.Slot), cmp.Compare(a.Position, b.Position)) <= 0
}

// append gives the note's record in a snapshot.
func (k *keyNote) append(b []byte) []byte {
	b = codec.PutUint(append(codec.PutBytes(b, k.key), k.body[:]...), k.used)
	return paxos.AppendOutcome(b, k.outcome)
}

func readKeyNote(r *codec.Reader) (k keyNote) {
	k.key = r.String("idempotency key")
	r.Fixed(k.body[:], "digest")
	k.used = paxos.LogTime(r.Uint("time of use"))
	k.outcome = readOutcome(r)
	return k
}

var hashSeed = maphash.MakeSeed()

// hashBits are fewer in tests: few keys share a hash otherwise.
var hashBits uint32 = math.MaxUint32

func hashOf(key string) uint32 { return uint32(maphash.String(hashSeed, key)) & hashBits }

// newLedger begins shortly before the numbers go around, so that this happens in
// tests too.
func newLedger() ledger {
	const begin = math.MaxUint32 - 3*pageSize + 1
	return ledger{first: begin, end: begin, base: begin, places: map[uint32]uint32{}}
}

func (l *ledger) holding() holding { return holding{l.count, l.bytes} }

// at gives a note's page, and its place there.
func (l *ledger) at(number uint32) (p *page, place uint32) {
	n := number - l.base
	return l.pages[n/pageSize], n % pageSize
}

func (l *ledger) note(number uint32) *noted {
	p, i := l.at(number)
	return &p.notes[i]
}

// after gives the number of the next note, or the end.
func (l *ledger) after(number uint32) uint32 {
	if p, i := l.at(number); p != l.pages[len(l.pages)-1] && i+1 == p.used {
		return number - i + pageSize
	}
	return number + 1
}

// record gives a note as it is in a snapshot.
func (l *ledger) record(number uint32) []byte {
	p, i := l.at(number)
	text := l.text
	if p != l.pages[len(l.pages)-1] {
		text = p.text
	}
	begin := uint32(0)
	if i > 0 {
		begin = p.notes[i-1].end
	}
	return text[begin:p.notes[i].end]
}

func (l *ledger) key(number uint32) []byte {
	r := codec.NewReader(l.record(number))
	return r.Bytes("idempotency key")
}

// find gives the number of a key's note.
func (l *ledger) find(key string) (number uint32, known bool) {
	if l.places == nil {
		return l.search(key)
	}
	number, known = l.places[hashOf(key)]
	for known && string(l.key(number)) != key {
		back := l.note(number).back
		known = back != 0 && back <= number-l.first
		number -= back
	}
	return number, known
}

// search begins with the last notes, of which most questions are. It takes about
// a millisecond for half a million, and there may be twice as many.
func (l *ledger) search(key string) (number uint32, known bool) {
	hash := hashOf(key)
	for n := len(l.pages) - 1; n >= 0; n-- {
		p, begin := l.pages[n], l.base+uint32(n)*pageSize
		from, to := uint32(0), l.end-begin
		if n < len(l.pages)-1 {
			to = p.used
		}
		if n == 0 {
			from = l.first - begin
		}
		for i := from; i < to; i++ {
			if p.hashes[i] == hash && string(l.key(begin+i)) == key {
				return begin + i, true
			}
		}
	}
	return 0, false
}

// read gives a note in memory of its own.
func (l *ledger) read(number uint32) keyNote {
	r := codec.NewReader(l.record(number))
	k := readKeyNote(&r)
	if err := r.Err(ErrFormat); err != nil {
		panic(err) // it was written here
	}
	return k
}

// add takes a note of a key that has none.
func (l *ledger) add(k *keyNote) {
	if int(l.end-l.base) == len(l.pages)*pageSize || len(l.text) >= pageText {
		l.turn()
	}
	hash := hashOf(k.key)
	l.text = k.append(l.text)
	p, i := l.at(l.end)
	p.hashes[i] = hash
	p.notes[i] = noted{slot: k.outcome.Slot, used: k.used, size: uint32(k.size()), end: uint32(len(l.text))}
	if last, shared := l.places[hash]; shared {
		p.notes[i].back = l.end - last
	}
	l.places[hash] = l.end
	l.end++
	l.count++
	l.bytes += k.size()
}

// turn begins a new page, which will mostly hold as much as the last one.
func (l *ledger) turn() {
	room := 0
	if n := len(l.pages); n > 0 {
		last, begin := l.pages[n-1], l.base+uint32(n-1)*pageSize
		last.text, last.used = l.text, l.end-begin
		l.end = begin + pageSize
		room = min(len(l.text)+len(l.text)/8, pageText)
	}
	l.pages, l.text = append(l.pages, new(page)), make([]byte, 0, room)
}

// drop forgets the first note.
func (l *ledger) drop() {
	p, i := l.at(l.first)
	l.count--
	l.bytes -= int(p.notes[i].size)
	if l.places[p.hashes[i]] == l.first { // else a later one has the hash
		delete(l.places, p.hashes[i])
	}
	l.first = l.after(l.first)
	switch {
	case l.count == 0:
		l.first, l.base, l.pages, l.held, l.text, l.places = l.end, l.end, nil, 0, nil, map[uint32]uint32{}
	case l.first-l.base == pageSize:
		l.base, l.pages = l.first, l.pages[1:]
		if l.held++; l.held > len(l.pages)/8 || len(p.text) >= pageText {
			l.held, l.pages = 0, slices.Clone(l.pages)
		}
	}
}

func (l *ledger) freeze() ledger {
	f := *l
	f.places = nil
	return f
}

// thaw makes a ledger one to go on from, beside others of the same beginning.
func (l *ledger) thaw() {
	l.pages, l.held, l.text = slices.Clone(l.pages), 0, slices.Clone(l.text)
	if last := len(l.pages) - 1; last >= 0 {
		own, n := new(page), l.end-l.base-uint32(last)*pageSize // whose machine may write beyond the end while this is read
		copy(own.hashes[:n], l.pages[last].hashes[:])
		copy(own.notes[:n], l.pages[last].notes[:])
		l.pages[last] = own
	}
	l.places = make(map[uint32]uint32, l.count)
	for n := l.first; n != l.end; n = l.after(n) {
		p, i := l.at(n)
		l.places[p.hashes[i]] = n
	}
}
