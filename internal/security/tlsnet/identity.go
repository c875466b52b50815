package tlsnet

import (
	"fmt"
	"os"
	"sync"
	"time"
)

// reloadEvery is the minimum time between two checks of the files for changes.
const reloadEvery = time.Second

// Identity holds a node's certificate, key and authorities, and reloads them when their files change. If the new files
// are unusable, for example half written, it keeps the old content. It is safe for concurrent use.
type Identity struct {
	files Files
	owner Owner
	warn  func(error) // called once for each reason why changed files are not used

	callers callerTable

	mu          sync.Mutex
	checkedAt   time.Time
	states      []os.FileInfo // the files' states when they were read; nil forces a reload
	loaded      *credentials
	lastWarning string
}

// Open reads the files of a node.
func Open(f Files, o Owner, warn func(error)) (*Identity, error) {
	i := &Identity{files: f, owner: o, warn: warn, checkedAt: time.Now(), states: f.states()}
	i.callers.uses = map[Caller]*callerUse{}
	var err error
	i.loaded, err = f.read(o)
	return i, err
}

// Expiry returns the time at which the certificate or an authority in its chain expires.
func (i *Identity) Expiry() time.Time { return i.current().expiry }

func (i *Identity) current() *credentials {
	i.mu.Lock()
	defer i.mu.Unlock()
	if now := time.Now(); now.Sub(i.checkedAt) >= reloadEvery {
		i.checkedAt = now
		i.reload()
	}
	return i.loaded
}

// reload reloads the files if any of them has changed.
func (i *Identity) reload() {
	states := i.files.states()
	if states != nil && sameFiles(states, i.states) {
		return
	}
	creds, err := i.files.read(i.owner)
	if err == nil && !i.owner.isNode() && time.Now().After(creds.expiry) {
		err = fmt.Errorf("--etcd-tls-cert: %s has expired", i.files.Certificate)
	}
	if err != nil {
		i.states = nil
		if text := err.Error(); text != i.lastWarning {
			i.lastWarning = text
			i.warn(err)
		}
		return
	}
	i.loaded, i.states, i.lastWarning = creds, states, ""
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
