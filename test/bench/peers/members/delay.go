package members

import (
	"bytes"
	"errors"
	"net/netip"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"paxos/internal/base/quantile"
)

// packet is an IP packet on its way to another machine.
type packet struct {
	to         int // the number of the machine
	receivedAt time.Time
	data       []byte
}

// delayLine holds each packet for the same time, and so keeps their order.
type delayLine struct {
	delay     time.Duration
	addresses []netip.Addr // of the machines, by number
	packets   []packet
}

// add queues a copy of data, unless it is not an IPv4 packet for one of the machines.
func (l *delayLine) add(data []byte, now time.Time) {
	const header, destination = 20, 16 // RFC 791, section 3.1
	if len(data) < header || data[0]>>4 != 4 {
		return
	}
	if to := slices.Index(l.addresses, netip.AddrFrom4([4]byte(data[destination:header]))); to >= 0 {
		l.packets = append(l.packets, packet{to: to, receivedAt: now, data: bytes.Clone(data)})
	}
}

// take removes and returns the oldest packet, if it is due.
func (l *delayLine) take(now time.Time) (packet, bool) {
	if len(l.packets) == 0 || l.wait(now) > 0 {
		return packet{}, false
	}
	p := l.packets[0]
	l.packets = l.packets[1:]
	return p, true
}

// idleWait bounds how long an idle relay takes to notice that it must stop.
const idleWait = 100 * time.Millisecond

// wait returns the time until the oldest packet is due, or idleWait if there is none.
func (l *delayLine) wait(now time.Time) time.Duration {
	if len(l.packets) == 0 {
		return idleWait
	}
	return max(l.packets[0].receivedAt.Add(l.delay).Sub(now), 0)
}

// relay carries packets between the machines' TUN devices, through a delayLine. It stands in for netem, which many
// kernels lack.
type relay struct {
	line    delayLine
	devices []unix.PollFd // by the number of the machine
	stop    atomic.Bool
	done    chan error // nil until the relay runs

	mu     sync.Mutex
	delays quantile.Histogram // the delays that packets really had
}

func (r *relay) start() {
	r.done = make(chan error, 1)
	go func() {
		// The thread is never unlocked, so it exits with the goroutine and no other goroutine inherits its policy.
		runtime.LockOSThread()
		// Use a real-time policy, so that packets do not wait for a busy processor. If the policy is refused, r.delays
		// shows the effect.
		_ = unix.SchedSetAttr(0, &unix.SchedAttr{Policy: unix.SCHED_FIFO, Priority: 1,
			Flags: unix.SCHED_FLAG_RESET_ON_FORK}, 0)
		r.done <- r.run()
	}()
}

// run waits in ppoll, because Go's timers are up to a millisecond late in an idle process.
func (r *relay) run() error {
	buffer := make([]byte, 1<<16)
	for !r.stop.Load() {
		timeout := unix.NsecToTimespec(int64(r.line.wait(time.Now())))
		if _, err := unix.Ppoll(r.devices, &timeout, nil); err != nil && !errors.Is(err, unix.EINTR) {
			return err
		}
		if err := errors.Join(r.receive(buffer), r.deliver()); err != nil {
			return err
		}
	}
	return nil
}

// receive reads one packet from each device that has one.
func (r *relay) receive(buffer []byte) error {
	for _, device := range r.devices {
		if device.Revents == 0 {
			continue
		}
		if n, err := unix.Read(int(device.Fd), buffer); err == nil {
			r.line.add(buffer[:n], time.Now())
		} else if !errors.Is(err, unix.EAGAIN) {
			return err
		}
	}
	return nil
}

// deliver writes the packets that are due.
func (r *relay) deliver() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		now := time.Now()
		p, due := r.line.take(now)
		if !due {
			return nil
		}
		r.delays.Add(now.Sub(p.receivedAt))
		if _, err := unix.Write(int(r.devices[p.to].Fd), p.data); err != nil {
			return err
		}
	}
}

// close stops the relay, and removes its devices.
func (r *relay) close() (err error) {
	if r.stop.Store(true); r.done != nil {
		err = <-r.done
	}
	for _, device := range r.devices {
		err = errors.Join(err, unix.Close(int(device.Fd)))
	}
	return err
}
