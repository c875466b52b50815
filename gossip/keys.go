package gossip

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/hashicorp/memberlist"
)

// plainLine is the line of a key file that allows unencrypted traffic while a cluster gets its
// first key. Anywhere in the file, it lets the node receive such traffic. As the first line, it also makes the node
// send unencrypted.
const plainLine = "plain"

// NewKey returns a random key as a line of a key file.
func NewKey() string {
	var key [32]byte
	_, _ = rand.Read(key[:])
	return base64.StdEncoding.EncodeToString(key[:]) + "\n"
}

type keySet struct {
	keys  [][]byte // at least one; the first encrypts
	plain plaintextPolicy
}

// plaintextPolicy says in which directions a node allows unencrypted traffic.
type plaintextPolicy struct{ sends, receives bool }

// String returns the keys' fingerprints, so that operators can compare the logs of nodes.
func (s keySet) String() string {
	var names []string
	for _, key := range s.keys {
		sum := sha256.Sum256(key)
		names = append(names, fmt.Sprintf("%x", sum[:4]))
	}
	return strings.Join(names, ", ")
}

func readKeys(path string) (keySet, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return keySet{}, fmt.Errorf("read the key file: %w", err)
	}
	set, err := parseKeys(strings.TrimPrefix(string(text), "\ufeff"))
	if err != nil {
		return keySet{}, fmt.Errorf("key file %s: %w", path, err)
	}
	return set, nil
}

func parseKeys(text string) (set keySet, err error) {
	// A single key may be wrapped over several lines. Two keys never parse as one: together they
	// are too long, or have padding in the middle.
	if key, err := parseKey(strings.TrimSpace(text)); err == nil {
		return keySet{keys: [][]byte{key}}, nil
	}
	for i, line := range strings.Split(text, "\n") {
		switch line = strings.TrimSpace(line); line {
		case "":
		case plainLine:
			set.plain = plaintextPolicy{sends: set.plain.sends || len(set.keys) == 0, receives: true}
		default:
			key, err := parseKey(line)
			if err != nil {
				return keySet{}, fmt.Errorf("line %d: %w", i+1, err)
			}
			set.keys = append(set.keys, key)
		}
	}
	if len(set.keys) == 0 {
		return keySet{}, errors.New("no key found: expected 16, 24 or 32 bytes in base64")
	}
	return set, nil
}

func parseKey(text string) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		// Omit base64's error: no part of a key may reach the log.
		return nil, errors.New("the key is not base64: expected 16, 24 or 32 bytes in base64")
	}
	if memberlist.ValidateKey(key) != nil {
		return nil, fmt.Errorf("the key has %d bytes: expected 16, 24 or 32", len(key))
	}
	return key, nil
}

// inFileOrder returns the keys with the sending key first, and with nil for plainLine.
func (s keySet) inFileOrder() [][]byte {
	switch {
	case s.plain.sends:
		return slices.Concat([][]byte{nil}, s.keys)
	case s.plain.receives:
		return slices.Concat(s.keys, [][]byte{nil})
	}
	return s.keys
}

// Keys returns the keys that this process accepts. It sends with the first one. A nil key means unencrypted traffic.
// The caller must not change the keys.
func (g *Gossip) Keys() [][]byte {
	if g.keys == nil {
		return [][]byte{nil}
	}
	return *g.keys.sharedKeys.Load()
}

// AcceptsPlain reports whether this process accepts gossip without a key.
func (g *Gossip) AcceptsPlain() bool {
	return slices.ContainsFunc(g.Keys(), func(key []byte) bool { return key == nil })
}

// FileAllowsPlain reports whether a process with this key file would accept gossip without a key. It returns false for
// an unusable file, with which gossip does not start.
func FileAllowsPlain(path string) bool {
	set, err := readKeys(path)
	return err == nil && set.plain.receives
}

// keyring keeps memberlist's keys in sync with a file. Only sharedKeys is safe for concurrent use.
type keyring struct {
	path    string
	ring    *memberlist.Keyring
	log     *asyncLog
	current keySet // current.plain is fixed at the start, because memberlist reads it without a lock
	warning string // the last warning, so that it is logged only once

	sharedKeys atomic.Pointer[[][]byte] // current.inFileOrder(), for Gossip.Keys
}

func openKeyring(path string, config *memberlist.Config, log *asyncLog) (*keyring, error) {
	set, err := readKeys(path)
	if err != nil {
		return nil, err
	}
	if config.Keyring, err = memberlist.NewKeyring(set.keys, set.keys[0]); err != nil {
		return nil, err
	}
	config.GossipVerifyOutgoing, config.GossipVerifyIncoming = !set.plain.sends, !set.plain.receives
	log.infof("gossip: the keys are %v", set)
	if set.plain.receives {
		log.warnf("gossip: anybody may join without a key, because %s has the line %s", path, plainLine)
	}
	k := &keyring{path: path, ring: config.Keyring, log: log, current: set}
	k.sharedKeys.Store(new(set.inFileOrder()))
	return k, nil
}

// reload reads the file again. It keeps the current keys if the file is unusable.
func (k *keyring) reload() {
	set, err := readKeys(k.path)
	if err == nil && !slices.EqualFunc(set.keys, k.current.keys, bytes.Equal) {
		if err = k.install(set.keys); err == nil {
			k.current.keys = set.keys
			k.sharedKeys.Store(new(k.current.inFileOrder()))
			k.log.infof("gossip: the keys are %v", set)
		}
	}
	warning := ""
	if err != nil {
		warning = fmt.Sprintf("keeping the current keys: %v", err)
	} else if set.plain != k.current.plain {
		warning = fmt.Sprintf("key file %s: changing the line %s needs a restart", k.path, plainLine)
	}
	if warning != "" && warning != k.warning {
		k.log.warnf("gossip: %s", warning)
	}
	k.warning = warning
}

// install replaces the ring's keys without ever leaving the ring empty.
func (k *keyring) install(keys [][]byte) error {
	err := errors.Join(k.ring.AddKey(keys[0]), k.ring.UseKey(keys[0]))
	isStale := func(old []byte) bool {
		return !slices.ContainsFunc(keys, func(key []byte) bool { return bytes.Equal(key, old) })
	}
	// Remove keys only from the end: RemoveKey shifts later keys within a slice that receivers are reading.
	for old := k.ring.GetKeys(); err == nil && slices.ContainsFunc(old, isStale); old = k.ring.GetKeys() {
		err = k.ring.RemoveKey(old[len(old)-1])
	}
	for _, key := range keys[1:] {
		err = errors.Join(err, k.ring.AddKey(key))
	}
	return err
}
