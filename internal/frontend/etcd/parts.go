package etcd

import (
	"sync"

	"google.golang.org/grpc/mem"

	"paxos/internal/base/budget"
)

// partBytes is the size of the parts in which a large message is encoded.
const partBytes = 32 << 10

// itemEncoder is a message that can be encoded item by item, where an item is a header, a key or an event. It must not
// change while it is sent.
type itemEncoder interface {
	count() int
	encodeItem(e *encoder, i int)
}

// encodedMessage is a message of one item.
type encodedMessage []byte

func (m encodedMessage) count() int                   { return 1 }
func (m encodedMessage) encodeItem(e *encoder, _ int) { e.raw(textOf(m)) }

// encodeAll returns the whole encoding of a message. A first pass counts the bytes, so that it allocates once.
func encodeAll(list itemEncoder) []byte {
	e := &encoder{counting: true}
	for i := range list.count() {
		list.encodeItem(e, i)
	}
	*e = encoder{b: make([]byte, 0, e.size)}
	for i := range list.count() {
		list.encodeItem(e, i)
	}
	return e.b
}

// lazyMessage is a message whose parts are encoded only when grpc-go writes them. So no encoded copy of the answer is
// kept for a slow reader, and each part that is written shows that the reader makes progress.
type lazyMessage struct {
	items itemEncoder
	// link is told of each part that is written, so that the memory budget can abort a stalled reader.
	link  *budget.Link
	freed chan struct{} // closed when all parts are freed

	mu     sync.Mutex // also guards the parts
	refs   int
	recent [2]*part // only these parts keep their bytes; over net/http, grpc-go frees no part before the end
}

// part implements the methods of mem.Buffer that a sender calls.
type part struct {
	mem.Buffer // nil; only satisfies the interface
	message    *lazyMessage
	item, skip int // the part begins skip bytes into this item
	size, refs int
	bytes      *[partBytes]byte // nil unless the part is encoded
}

var partPool = sync.Pool{New: func() any { return new([partBytes]byte) }}

// splitMessage returns the parts of a message, and a channel that is closed when grpc-go has freed them all. It only
// counts the bytes of the items, to find where each part begins.
func splitMessage(list itemEncoder, link *budget.Link) (parts mem.BufferSlice, freed <-chan struct{}) {
	m, e := &lazyMessage{items: list, link: link, freed: make(chan struct{})}, &encoder{counting: true}
	last := &part{message: m, size: partBytes, refs: 1}
	parts = append(parts, last)
	for i := range list.count() {
		start := e.size
		for list.encodeItem(e, i); e.size > len(parts)*partBytes; parts = append(parts, last) {
			last = &part{message: m, item: i, skip: len(parts)*partBytes - start, size: partBytes, refs: 1}
		}
	}
	last.size, m.refs = e.size-(len(parts)-1)*partBytes, len(parts)
	return parts, m.freed
}

func (p *part) Len() int { return p.size }

// ReadOnlyData returns the part's bytes, and encodes them first if the part has none. The older of the two parts in
// recent then loses its bytes.
func (p *part) ReadOnlyData() []byte {
	m := p.message
	if encoded, ok := m.items.(encodedMessage); ok {
		m.link.Begin()
		return encoded[p.skip:][:p.size]
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.bytes == nil {
		m.link.Begin()
		if old := m.recent[0]; old != nil {
			old.bytes = nil
		}
		m.recent, p.bytes = [2]*part{m.recent[1], p}, partPool.Get().(*[partBytes]byte)
		e := &encoder{b: p.bytes[:0:p.size], skip: p.skip}
		for i := p.item; len(e.b) < p.size; i++ {
			m.items.encodeItem(e, i)
		}
	}
	return p.bytes[:p.size]
}

func (p *part) Ref() {
	p.message.mu.Lock()
	defer p.message.mu.Unlock()
	p.refs++
	p.message.refs++
}

func (p *part) Free() {
	p.message.mu.Lock()
	defer p.message.mu.Unlock()
	if p.refs--; p.refs == 0 && p.bytes != nil {
		partPool.Put(p.bytes)
		p.bytes = nil
	}
	if p.message.refs--; p.message.refs == 0 {
		close(p.message.freed)
	}
}
