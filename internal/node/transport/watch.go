package transport

import (
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"paxos/internal/base/tuning"
)

// Two machines have about twenty streams between them, and keepalives on each would be most of an idle machine's work.
// So these streams share one watch. It sends one keepalive per keepaliveInterval, and ends all the streams if none of
// them has received anything for readTimeout. Each stream still sends its own probes, so a stream that alone is broken
// ends after watchedReadTimeout.

// HeaderMachine has a random name of the sender's process, if that is a machine. A stream joins a watch only if both
// sides have sent the header.
const HeaderMachine = "Paxos-Machine"

// watchedReadTimeout replaces readTimeout for a stream that has a watch.
const watchedReadTimeout = probeInterval + readTimeout

// machineWatch watches the streams between this machine and one other.
type machineWatch struct {
	heard atomic.Bool // a stream has received bytes since the last tick

	mu          sync.Mutex
	streams     []*stream
	timer       *time.Timer
	silentTicks int
	turn        int // counts the keepalives; they rotate among the streams, so that one broken stream ends no other
}

// watches holds a machine's watches, by the HeaderMachine of the peer.
type watches struct {
	mu        sync.Mutex
	byMachine map[string]*machineWatch
}

// setMachineHeader adds HeaderMachine to a handshake, if the hub is part of a machine.
func (h *Hub) setMachineHeader(header http.Header) {
	if h.machine != nil {
		header.Set(HeaderMachine, h.machine.name)
	}
}

// join adds a stream to the watch of its peer's machine, and returns that watch.
func (all *watches) join(s *stream) *machineWatch {
	all.mu.Lock()
	defer all.mu.Unlock()
	w := all.byMachine[s.Machine]
	if w == nil {
		w = &machineWatch{}
		all.byMachine[s.Machine] = w
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.streams, w.silentTicks = append(w.streams, s), 0; w.timer == nil {
		w.timer = time.AfterFunc(tuning.UntilNext(keepaliveInterval), w.tick)
	}
	return w
}

// leave undoes join. A watch ends with its last stream.
func (all *watches) leave(s *stream) {
	all.mu.Lock()
	defer all.mu.Unlock()
	w := all.byMachine[s.Machine]
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.streams = slices.DeleteFunc(w.streams, func(other *stream) bool { return other == s }); len(w.streams) == 0 {
		w.timer.Stop()
		delete(all.byMachine, s.Machine)
	}
}

// tick sends a keepalive, or ends the streams if the peer has been silent for readTimeout. It counts ticks instead of
// time, so a process that was paused does not blame its peers.
func (w *machineWatch) tick() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.streams) == 0 {
		return
	}
	w.timer.Reset(tuning.UntilNext(keepaliveInterval))
	if w.silentTicks++; w.heard.Swap(false) {
		w.silentTicks = 0
	}
	if time.Duration(w.silentTicks+1)*keepaliveInterval >= readTimeout { // the silence began before the first tick
		for _, s := range w.streams {
			s.cancel()
		}
		return
	}
	w.turn++
	w.streams[w.turn%len(w.streams)].queue.sendKeepalive()
}
