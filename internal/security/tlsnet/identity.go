package tlsnet

import (
	"fmt"
	"net"
	"os"
	"sync"
	"time"
)

// reloadEvery is the time between two checks of the files while no handshake asks for one, and the minimum time between
// two attempts to read the same unusable files.
const reloadEvery = time.Second

// Identity holds a node's certificate, key and authorities, and reloads them when their files change. If the new files
// are unusable, for example half written or a certificate without its key, it keeps the old content. It closes the
// connections that new files no longer trust. It is safe for concurrent use.
type Identity struct {
	files Files
	owner Owner
	warn  func(error) // called once for each reason why changed files are not used

	callers callerTable
	trusted trustTable

	mu          sync.Mutex
	readAt      time.Time
	states      []os.FileInfo // the files' states at readAt; nil if a file was missing
	loaded      *credentials
	lastWarning string // "" if the files were usable at readAt
}

// Open reads the files of a node.
func Open(f Files, o Owner, warn func(error)) (*Identity, error) {
	i := &Identity{files: f, owner: o, warn: warn, states: f.states()}
	i.callers.uses = map[Caller]*callerUse{}
	i.trusted.current, i.trusted.peers = i.current, map[net.Conn]peerProof{}
	var err error
	i.loaded, err = f.read(o)
	return i, err
}

// Expiry returns the time at which the certificate or an authority in its chain expires.
func (i *Identity) Expiry() time.Time { return i.current().expiry }

// current returns the credentials in the files as they are now, so a caller may use a new authority as soon as the node
// has been given it.
func (i *Identity) current() *credentials {
	i.mu.Lock()
	defer i.mu.Unlock()
	states := i.files.states()
	// Unusable files may be mended without a change of their state, for example by chmod.
	if !sameFiles(states, i.states) || i.lastWarning != "" && time.Since(i.readAt) >= reloadEvery {
		i.states, i.readAt = states, time.Now()
		i.reload()
	}
	return i.loaded
}

func (i *Identity) reload() {
	creds, err := i.files.read(i.owner)
	if err == nil && !i.owner.isNode() && time.Now().After(creds.expiry) {
		err = fmt.Errorf("--etcd-tls-cert: %s has expired", i.files.Certificate)
	}
	if err != nil {
		if text := err.Error(); text != i.lastWarning {
			i.lastWarning = text
			i.warn(err)
		}
		return
	}
	i.loaded, i.lastWarning = creds, ""
}

// states returns the FileInfo of each file, or nil if a file is missing.
func (f Files) states() []os.FileInfo {
	var states []os.FileInfo
	for _, name := range []string{f.Certificate, f.Key, f.Authorities, f.Revoked} {
		if name == "" {
			continue
		}
		state, err := os.Stat(name)
		if err != nil {
			return nil
		}
		states = append(states, state)
	}
	return states
}

func sameFiles(a, b []os.FileInfo) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range a {
		if !os.SameFile(a[i], b[i]) || !a[i].ModTime().Equal(b[i].ModTime()) || a[i].Size() != b[i].Size() {
			return false
		}
	}
	return true
}
