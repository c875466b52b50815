package load

import (
	"bytes"
	"math/rand/v2"
	"strconv"
)

// Values generates values that name their writer and its sequence number. Random letters follow, which cannot be
// compressed below three quarters and need no escaping in any protocol.
type Values struct {
	pool []byte
	size int
}

const (
	alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	poolSize = 1 << 20
	// MinValueSize is the minimum size of a value, which leaves room for its header.
	MinValueSize = 32
)

// NewValues returns a generator of values of size bytes, but at least MinValueSize.
func NewValues(size int) Values {
	rng := rand.New(rand.NewPCG(1, 2))
	pool := make([]byte, poolSize+max(size, MinValueSize))
	for i := range pool {
		pool[i] = alphabet[rng.Uint32()>>26]
	}
	return Values{pool, max(size, MinValueSize)}
}

// Append appends the worker's value with sequence number seq.
func (v Values) Append(to []byte, worker int, seq uint64) []byte {
	begin := len(to)
	to = append(strconv.AppendInt(to, int64(worker), 10), '.')
	to = append(strconv.AppendUint(to, seq, 10), '.')
	rest := v.size - (len(to) - begin)
	at := mix(uint64(worker), seq) % poolSize
	return append(to, v.pool[at:at+uint64(rest)]...)
}

// Read returns a value's sequence number. ok is false unless it is a complete, unaltered value of that worker.
func (v Values) Read(value []byte, worker int, scratch []byte) (seq uint64, ok bool) {
	first, rest, _ := bytes.Cut(value, []byte("."))
	second, _, _ := bytes.Cut(rest, []byte("."))
	if n, err := strconv.Atoi(string(first)); err != nil || n != worker {
		return 0, false
	}
	seq, err := strconv.ParseUint(string(second), 10, 64)
	return seq, err == nil && bytes.Equal(v.Append(scratch[:0], worker, seq), value)
}

// mix hashes two numbers into one.
func mix(a, b uint64) uint64 {
	x := a*0x9e3779b97f4a7c15 ^ b*0xbf58476d1ce4e5b9
	x ^= x >> 29
	x *= 0x94d049bb133111eb
	return x ^ x>>32
}

// key returns a worker's nth key. The name is valid in every measured system.
func key(worker, n int) string { return "bench/" + strconv.Itoa(worker) + "/" + strconv.Itoa(n) }
