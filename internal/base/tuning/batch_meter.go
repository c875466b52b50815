package tuning

import "sync"

// BatchMeter measures how many commands, or reads, a process handles at once. A nil
// one measures nothing.
type BatchMeter struct {
	mu           sync.Mutex // sum and squares are of the same calls
	sum, squares uint64
}

// Add counts a batch of n.
func (m *BatchMeter) Add(n int) {
	if m == nil || n <= 0 {
		return
	}
	m.mu.Lock()
	m.sum += uint64(n)
	m.squares += uint64(n) * uint64(n)
	m.mu.Unlock()
}

// TakeMean returns the size of the batch that a command was in, on average since the
// last call; 0 if there was none.
func (m *BatchMeter) TakeMean() float64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	mean := float64(m.squares) / float64(max(m.sum, 1))
	m.sum, m.squares = 0, 0
	return mean
}
