package tlsnet

import (
	"crypto/x509"
	"maps"
	"net"
	"sync"
	"time"
)

// trustTable holds the open connections whose peers have shown a certificate: incoming and outgoing, on all ports of an
// Identity. It closes a connection when new files no longer trust that certificate, because its authority was dropped
// or it was revoked. A handshake alone would leave a stolen key its streams and watches for ever.
type trustTable struct {
	current func() *credentials // reloads the files if they have changed

	mu    sync.Mutex
	peers map[net.Conn]peerProof
	timer *time.Timer // calls check; nil unless there are peers, so that nothing outlives the last connection
}

// peerProof is what a peer showed in its handshake.
type peerProof struct {
	chain     []*x509.Certificate // the peer's own certificate is first
	at        time.Time
	checkedBy *credentials // the last that have checked chain
}

// add records a connection whose handshake the credentials have verified. Call remove when it is closed.
func (t *trustTable) add(c net.Conn, chain []*x509.Certificate, by *credentials) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.peers[c] = peerProof{chain, time.Now(), by}
	if t.timer == nil {
		t.timer = time.AfterFunc(reloadEvery, t.check)
	}
}

func (t *trustTable) remove(c net.Conn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.peers, c)
	if len(t.peers) == 0 && t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}

// check closes the connections that the current files do not trust, and schedules the next check. It verifies without
// the lock, so that thousands of signatures delay no handshake.
func (t *trustTable) check() {
	now := t.current()
	for c, proof := range t.uncheckedBy(now) {
		if !now.trusts(proof) {
			_ = c.Close() // fails only if c is closed already
		}
	}
}

// uncheckedBy returns the peers that the credentials have not checked, and marks them as checked.
func (t *trustTable) uncheckedBy(now *credentials) map[net.Conn]peerProof {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.timer != nil {
		t.timer.Reset(reloadEvery)
	}
	unchecked := map[net.Conn]peerProof{}
	for c, proof := range t.peers {
		if proof.checkedBy != now {
			proof.checkedBy = now
			unchecked[c] = proof
		}
	}
	maps.Copy(t.peers, unchecked)
	return unchecked
}

// trusts reports whether c would have accepted the proof at the time of its handshake. So a certificate that has merely
// expired since then keeps its connection.
func (c *credentials) trusts(p peerProof) bool {
	_, err := p.chain[0].Verify(x509.VerifyOptions{Roots: c.authorities, Intermediates: poolOf(p.chain[1:]),
		CurrentTime: p.at, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	return err == nil && c.checkRevoked(p.chain) == nil
}
