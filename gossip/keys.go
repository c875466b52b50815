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

	"github.com/hashicorp/memberlist"
)

// plainLine stands in a key file for no encryption, while a cluster gets its first key. Like a key it is used for
// sending if it comes first, and for receiving wherever it stands.
const plainLine = "plain"

// NewKey draws a key, and gives it as a line of a key file.
func NewKey() string {
	var key [32]byte
	_, _ = rand.Read(key[:])
	return base64.StdEncoding.EncodeToString(key[:]) + "\n"
}

// keySet is the content of a key file.
type keySet struct {
	keys  [][]byte // at least one; the first encrypts
	plain plainUse
}

// plainUse says what a node does without encryption.
type plainUse struct{ sends, receives bool }

// String names the keys by fingerprints, with which the logs of nodes can be compared.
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
		return keySet{}, fmt.Errorf("the key cannot be read: %w", err)
	}
	set, err := parseKeys(strings.TrimPrefix(string(text), "\ufeff"))
	if err != nil {
		return keySet{}, fmt.Errorf("key file %s: %w", path, err)
	}
	return set, nil
}

func parseKeys(text string) (set keySet, err error) {
	// A single key may be wrapped over several lines. No two keys read as one: they are too long, or have padding.
	if key, err := parseKey(strings.TrimSpace(text)); err == nil {
		return keySet{keys: [][]byte{key}}, nil
	}
	for i, line := range strings.Split(text, "\n") {
		switch line = strings.TrimSpace(line); line {
		case "":
		case plainLine:
			set.plain = plainUse{sends: set.plain.sends || len(set.keys) == 0, receives: true}
		default:
			key, err := parseKey(line)
			if err != nil {
				return keySet{}, fmt.Errorf("line %d: %w", i+1, err)
			}
			set.keys = append(set.keys, key)
		}
	}
	if len(set.keys) == 0 {
		return keySet{}, errors.New("base64 of 16, 24 or 32 bytes is needed, and there is no key")
	}
	return set, nil
}

func parseKey(text string) ([]byte, error) {
	key, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		// The error of base64 is left out: no part of a key belongs in a log.
		return nil, errors.New("base64 of 16, 24 or 32 bytes is needed, this is not base64")
	}
	if memberlist.ValidateKey(key) != nil {
		return nil, fmt.Errorf("16, 24 or 32 bytes are needed, this is base64 of %d", len(key))
	}
	return key, nil
}

// keyring keeps the keys of memberlist equal to those of a file. One goroutine may use it.
type keyring struct {
	path    string
	ring    *memberlist.Keyring
	notes   *notes
	current keySet // its use of plain is that of the start: memberlist reads these settings without a lock
	warning string // the last one, so that it is logged once
}

// openKeyring reads a key file, and makes memberlist use its keys.
func openKeyring(path string, config *memberlist.Config, n *notes) (*keyring, error) {
	set, err := readKeys(path)
	if err != nil {
		return nil, err
	}
	if config.Keyring, err = memberlist.NewKeyring(set.keys, set.keys[0]); err != nil {
		return nil, err
	}
	config.GossipVerifyOutgoing, config.GossipVerifyIncoming = !set.plain.sends, !set.plain.receives
	n.infof("gossip: the keys are %v", set)
	if set.plain.receives {
		n.warnf("gossip: anybody may join without a key, because %s has the line %s", path, plainLine)
	}
	return &keyring{path: path, ring: config.Keyring, notes: n, current: set}, nil
}

// reload reads the file again. If that cannot be used, the keys stay as they are.
func (k *keyring) reload() {
	set, err := readKeys(k.path)
	if err == nil && !slices.EqualFunc(set.keys, k.current.keys, bytes.Equal) {
		if err = k.install(set.keys); err == nil {
			k.current.keys = set.keys
			k.notes.infof("gossip: the keys are %v", set)
		}
	}
	warning := ""
	if err != nil {
		warning = fmt.Sprintf("the keys stay as they were: %v", err)
	} else if set.plain != k.current.plain {
		warning = fmt.Sprintf("key file %s: the change of the line %s needs a restart", k.path, plainLine)
	}
	if warning != "" && warning != k.warning {
		k.notes.warnf("gossip: %s", warning)
	}
	k.warning = warning
}

// install replaces the keys of the ring, which is never empty meanwhile.
func (k *keyring) install(keys [][]byte) error {
	err := errors.Join(k.ring.AddKey(keys[0]), k.ring.UseKey(keys[0]))
	isStale := func(old []byte) bool {
		return !slices.ContainsFunc(keys, func(key []byte) bool { return bytes.Equal(key, old) })
	}
	// Only the last key is ever removed: RemoveKey moves those behind it in a slice that receivers are reading.
	for old := k.ring.GetKeys(); err == nil && slices.ContainsFunc(old, isStale); old = k.ring.GetKeys() {
		err = k.ring.RemoveKey(old[len(old)-1])
	}
	for _, key := range keys[1:] {
		err = errors.Join(err, k.ring.AddKey(key))
	}
	return err
}
