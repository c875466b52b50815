package wal

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path/filepath"
	"strings"

	"paxos/paxos"
)

const (
	identityName = "identity"
	// IdentityFormat is the newest format of the identity file. Format 2 adds the configuration and the standings
	// Waiting and Left. An identity that needs none of these is written in format 1.
	IdentityFormat = 2
	// maxIdentityBytes is far above what any configuration needs.
	maxIdentityBytes = 1 << 20
)

// StoredIdentity is the content of the identity file, which says to which node and cluster a data directory belongs.
type StoredIdentity struct {
	// Format is the file's version; WriteIdentity sets it.
	Format uint32 `json:"format"`
	// Starts counts the node's starts with this disk. If the count goes back, the disk was copied or restored.
	Starts uint64 `json:"starts,string"`
	// Version is the cluster's version when the file was written. 0 means paxos.FirstVersion.
	Version paxos.Number `json:"-"`
	paxos.Identity
}

// versionSuffix is appended to the node id once the cluster's version has been raised. A release that predates versions
// takes the whole string for another node's id, so it changes nothing and prints it. Later releases parse the version.
const versionSuffix = " in a cluster of version %d, which needs release %[1]d or a later one"

// withVersionSuffix returns the identity as it is written to the file.
func (s StoredIdentity) withVersionSuffix() StoredIdentity {
	if s.Version > paxos.FirstVersion {
		s.Node += paxos.NodeID(fmt.Sprintf(versionSuffix, s.Version))
	}
	return s
}

// withoutVersionSuffix is the inverse of withVersionSuffix.
func (s StoredIdentity) withoutVersionSuffix() StoredIdentity {
	node, rest, found := strings.Cut(string(s.Node), " ")
	if found {
		_, _ = fmt.Sscanf(rest, "in a cluster of version %d,", &s.Version)
		s.Node = paxos.NodeID(node)
	}
	return s
}

// ReadIdentity reads the identity file in dir; found is false if there is none. It returns a *DamageError if the file
// is not exactly as it was written, and a *paxos.NewerError if the file needs a newer release. When ReadIdentity
// returns an identity, the file and its name are durable.
func ReadIdentity(fsys FS, dir string) (s StoredIdentity, found bool, err error) {
	name := filepath.Join(dir, identityName)
	text, err := ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return StoredIdentity{}, false, nil
	}
	if err != nil {
		return StoredIdentity{}, false, err
	}
	s, reason := decodeIdentity(text)
	if reason != "" {
		return StoredIdentity{}, false, damage(name, 0, "%s", reason)
	}
	if s.Format > IdentityFormat || s.Version > paxos.Reads { // the newest version that this release reads
		return StoredIdentity{}, false, &paxos.NewerError{What: "the data in " + dir, Version: s.Version}
	}
	// The process that renamed the file may have died before it synced the directory.
	if err := fsys.SyncDir(dir); err != nil {
		return StoredIdentity{}, false, err
	}
	return s, true, nil
}

// WriteIdentity replaces the identity in dir atomically: a crash leaves the old or the new identity. If it returns nil,
// the new identity is durable. After an error either identity may be on disk, and the caller must exit.
func WriteIdentity(fsys FS, dir string, s StoredIdentity) error {
	s.Format = formatOf(&s.Identity)
	text, err := encodeIdentity(s)
	if err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	if _, reason := decodeIdentity(text); reason != "" {
		return fmt.Errorf("this identity could not be read back: %s", reason)
	}
	return WriteFile(fsys, filepath.Join(dir, identityName), text)
}

// WriteFile replaces a small file atomically and durably.
func WriteFile(fsys FS, name string, text []byte) error {
	temp := name + tempSuffix
	if err := fsys.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := writeAll(fsys, temp, text); err != nil {
		return err
	}
	if err := fsys.Rename(temp, name); err != nil {
		return err
	}
	return fsys.SyncDir(filepath.Dir(name))
}

// encodeIdentity returns indented JSON, followed by a line with the CRC32C of that JSON.
func encodeIdentity(s StoredIdentity) ([]byte, error) {
	text, err := json.MarshalIndent(s.withVersionSuffix(), "", "  ")
	if err != nil {
		return nil, err
	}
	text = append(text, '\n')
	return append(text, sumLine(text)...), nil
}

func sumLine(text []byte) []byte {
	return fmt.Appendf(nil, "crc32c %08x\n", crc32.Checksum(text, castagnoli))
}

// decodeIdentity returns the identity, or the reason why text is invalid. It accepts only the exact bytes that
// encodeIdentity produces. For a file from a newer release, only Format or Version of the result is meaningful.
func decodeIdentity(text []byte) (s StoredIdentity, reason string) {
	cut := bytes.LastIndexByte(bytes.TrimSuffix(text, []byte{'\n'}), '\n') + 1
	if !bytes.Equal(text[cut:], sumLine(text[:cut])) {
		return s, "the last line is not the CRC32C of the lines before it"
	}
	var version struct{ Format uint32 }
	if err := json.Unmarshal(text[:cut], &version); err != nil {
		return s, err.Error()
	}
	switch {
	case version.Format > IdentityFormat:
		return StoredIdentity{Format: version.Format}, ""
	case version.Format == 0:
		return s, "invalid format 0"
	}
	if err := json.Unmarshal(text[:cut], &s); err != nil {
		return s, err.Error()
	}
	// paxos.Reads is the newest version that this release reads. The caller reports a newer one.
	if s = s.withoutVersionSuffix(); s.Version > paxos.Reads {
		return s, ""
	}
	if again, err := encodeIdentity(s); err != nil || !bytes.Equal(again, text) || s.Format != formatOf(&s.Identity) {
		return s, "it has unexpected content"
	}
	if c := s.Configuration; c != nil && c.Check() != nil {
		return s, c.Check().Error()
	}
	return s, ""
}

func formatOf(id *paxos.Identity) uint32 {
	if id.Configuration == nil && id.Standing <= paxos.Mute {
		return 1
	}
	return 2
}

// ReadFile returns the content of a small file. A file that is larger than any identity counts as damaged.
func ReadFile(fsys FS, name string) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > maxIdentityBytes {
		return nil, damage(name, maxIdentityBytes, "it has %d bytes", size)
	}
	text := make([]byte, size)
	if n, err := f.ReadAt(text, 0); n < len(text) {
		return nil, errors.Join(io.ErrUnexpectedEOF, err)
	}
	return text, nil
}

func writeAll(fsys FS, name string, text []byte) error {
	f, err := fsys.Create(name)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(text, 0)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}
