package rsm

import (
	"cmp"
	"hash/maphash"
	"math"
	"slices"

	"paxos/internal/base/codec"
	"paxos/paxos"
)

// ledger holds the idempotency keys of one class with their outcomes, oldest first. Each entry is a KeyNote, or note,
// and has a number. Under load there are half a million notes. To spare the garbage collector, they are stored without
// pointers: on pages, in their snapshot form.
//
// A frozen copy shares the pages, and sees only the notes between its own first and end. The original keeps appending
// after that end.
type ledger struct {
	// first is the number of the oldest note, and end that of the next note to add. The numbers wrap around. A page
	// that ends early skips its remaining numbers.
	first, end   uint32
	base         uint32 // the number at which the first page begins
	pages        []*page
	droppedPages int    // dropped pages that the array behind pages still references
	text         []byte // the encoded notes of the last page
	count        int
	bytes        int // the size of all notes
	// byHash maps a key's hash to the newest note with that hash. A frozen copy has no map, and scans the hashes.
	byHash map[uint32]uint32
}

// A page ends at pageSize notes or pageText bytes. So a large note is the last one on its page, and its memory is freed
// as soon as it is forgotten.
const (
	pageSize = 128
	pageText = 64 << 10 // bytes
)

type page struct {
	hashes [pageSize]uint32
	notes  [pageSize]noteHeader
	// text and used, the number of notes, are set when the next page begins.
	text []byte
	used uint32
}

// noteHeader locates a note, and holds the fields that are needed to forget it.
type noteHeader struct {
	slot paxos.Slot
	used paxos.LogTime
	size uint32
	end  uint32 // where its encoding ends in the page's text
	back uint32 // the distance to the previous note with the same hash, or 0
}

// KeyNote is the outcome of the first command with an idempotency key.
type KeyNote struct {
	Key     string
	Body    BodyDigest // zero if the key was burnt before any command came
	Outcome paxos.Outcome
	used    paxos.LogTime
}

// keyNoteOverhead estimates the bytes of a note without its key and result.
const keyNoteOverhead = 128

func (k *KeyNote) size() int { return keyNoteOverhead + len(k.Key) + len(k.Outcome.Result) }

// follows reports whether k may follow other in a snapshot. One command may record many keys at one position.
func (k *KeyNote) follows(other *KeyNote) bool {
	a, b := &other.Outcome, &k.Outcome
	return cmp.Or(cmp.Compare(classOf(other.Key), classOf(k.Key)), cmp.Compare(a.Slot, b.Slot),
		cmp.Compare(a.Position, b.Position)) <= 0
}

// append appends the note's snapshot form.
func (k *KeyNote) append(b []byte) []byte {
	b = codec.PutUint(append(codec.PutBytes(b, k.Key), k.Body[:]...), k.used)
	return paxos.AppendOutcome(b, k.Outcome)
}

func readKeyNote(r *codec.Reader) (k KeyNote) {
	k.Key = r.String("idempotency key")
	r.Fixed(k.Body[:], "digest")
	k.used = paxos.LogTime(r.Uint("time of use"))
	k.Outcome = readOutcome(r)
	return k
}

var hashSeed = maphash.MakeSeed()

// HashMask selects the bits of a key's hash. Tests reduce it, so that keys collide.
var HashMask uint32 = math.MaxUint32

func hashOf(key string) uint32 { return uint32(maphash.String(hashSeed, key)) & HashMask }

// newLedger starts shortly before the numbers wrap around, so that tests cover that too.
func newLedger() ledger {
	const begin = math.MaxUint32 - 3*pageSize + 1
	return ledger{first: begin, end: begin, base: begin, byHash: map[uint32]uint32{}}
}

// at returns a note's page, and its index there.
func (l *ledger) at(number uint32) (p *page, index uint32) {
	n := number - l.base
	return l.pages[n/pageSize], n % pageSize
}

func (l *ledger) header(number uint32) *noteHeader {
	p, i := l.at(number)
	return &p.notes[i]
}

// next returns the number of the next note, or l.end.
func (l *ledger) next(number uint32) uint32 {
	if p, i := l.at(number); p != l.pages[len(l.pages)-1] && i+1 == p.used {
		return number - i + pageSize
	}
	return number + 1
}

// record returns a note in its snapshot form.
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

// find returns the number of a key's note.
func (l *ledger) find(key string) (number uint32, known bool) {
	if l.byHash == nil {
		return l.search(key)
	}
	number, known = l.byHash[hashOf(key)]
	for known && string(l.key(number)) != key {
		back := l.header(number).back
		known = back != 0 && back <= number-l.first
		number -= back
	}
	return number, known
}

// search scans the newest pages first, because most queries are for recent keys. Half a million take a millisecond.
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

// read returns a copy of a note.
func (l *ledger) read(number uint32) KeyNote {
	r := codec.NewReader(l.record(number))
	k := readKeyNote(&r)
	if err := r.Err(ErrFormat); err != nil {
		panic(err) // add wrote it
	}
	return k
}

// add appends the note of a key that has none.
func (l *ledger) add(k *KeyNote) {
	if int(l.end-l.base) == len(l.pages)*pageSize || len(l.text) >= pageText {
		l.addPage()
	}
	hash := hashOf(k.Key)
	l.text = k.append(l.text)
	p, i := l.at(l.end)
	p.hashes[i] = hash
	p.notes[i] = noteHeader{slot: k.Outcome.Slot, used: k.used, size: uint32(k.size()), end: uint32(len(l.text))}
	if last, shared := l.byHash[hash]; shared {
		p.notes[i].back = l.end - last
	}
	l.byHash[hash] = l.end
	l.end++
	l.count++
	l.bytes += k.size()
}

// addPage begins a new page, with room for about as much text as the last one had.
func (l *ledger) addPage() {
	capacity := 0
	if n := len(l.pages); n > 0 {
		last, begin := l.pages[n-1], l.base+uint32(n-1)*pageSize
		last.text, last.used = l.text, l.end-begin
		l.end = begin + pageSize
		capacity = min(len(l.text)+len(l.text)/8, pageText)
	}
	l.pages, l.text = append(l.pages, new(page)), make([]byte, 0, capacity)
}

// drop forgets the first note.
func (l *ledger) drop() {
	p, i := l.at(l.first)
	l.count--
	l.bytes -= int(p.notes[i].size)
	if l.byHash[p.hashes[i]] == l.first { // otherwise a newer note has the same hash
		delete(l.byHash, p.hashes[i])
	}
	l.first = l.next(l.first)
	switch {
	case l.count == 0:
		l.first, l.base, l.pages, l.droppedPages, l.text, l.byHash = l.end, l.end, nil, 0, nil, map[uint32]uint32{}
	case l.first-l.base == pageSize:
		l.base, l.pages = l.first, l.pages[1:]
		if l.droppedPages++; l.droppedPages > len(l.pages)/8 || len(p.text) >= pageText {
			l.droppedPages, l.pages = 0, slices.Clone(l.pages)
		}
	}
}

func (l *ledger) freeze() ledger {
	f := *l
	f.byHash = nil
	return f
}

// thaw makes a frozen copy writable, by copying what other copies might append to.
func (l *ledger) thaw() {
	l.pages, l.droppedPages, l.text = slices.Clone(l.pages), 0, slices.Clone(l.text)
	if last := len(l.pages) - 1; last >= 0 {
		lastPage, n := new(page), l.end-l.base-uint32(last)*pageSize // the original may be appending beyond n
		copy(lastPage.hashes[:n], l.pages[last].hashes[:])
		copy(lastPage.notes[:n], l.pages[last].notes[:])
		l.pages[last] = lastPage
	}
	l.byHash = make(map[uint32]uint32, l.count)
	for n := l.first; n != l.end; n = l.next(n) {
		p, i := l.at(n)
		l.byHash[p.hashes[i]] = n
	}
}
