package archive

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"filippo.io/age"
	"github.com/cespare/xxhash/v2"
	"github.com/klauspost/compress/zstd"

	"paxos/internal/base/codec"
	"paxos/internal/disk/backups"
	"paxos/paxos"
)

// A segment is a file of the archive with the log entries of consecutive slots. Its format is
//
//	magic | header, in JSON | body | XXH64 of all before, big-endian
//
// The header and the body are each preceded by their length. The body is compressed with zstd, and then optionally
// encrypted with age. It has the times of the entries, as a list of differences in ms, and then a paxos.Chosen in its
// binary envelope. Only the body is encrypted, so a follower needs no private key to continue an archive.
const (
	segmentMagic  = "paxos-log\x01"
	checksumBytes = 8
	// maxBodyBytes bounds the memory for a body. It is far above segmentBytes and one more page.
	maxBodyBytes = 256 << 20
)

// header is the part of a segment that is never encrypted.
type header struct {
	// Name is the file's name, so that a reader notices a renamed file.
	Name string `json:"name"`
	// History identifies the log by a hash, and ends at or before the last slot. Revision is the store's revision after
	// the last slot. Both may be unknown.
	History  *paxos.History `json:"history,omitempty"`
	Revision paxos.Number   `json:"revision,omitempty"`
	// Keys identifies the age keys to which the body is encrypted (see recipientsHash).
	Keys string `json:"keys,omitempty"`
	// LogTime is the log time at File.Time, or 0 if that is unknown.
	LogTime paxos.LogTime `json:"log_time,omitempty"`
}

// Segment is a segment in memory: the log entries of consecutive slots, and the fields of the header (see header).
type Segment struct {
	File
	History  *paxos.History
	Revision paxos.Number
	Entries  []paxos.Entry
	// Times has a time for each entry, at or after the moment at which the entry was proposed. The times never
	// decrease.
	Times []time.Time

	recipientsID string
	logTime      paxos.LogTime
	body         []byte // compressed and perhaps encrypted; nil after decodeEntries

	// Only the follower that writes the segment uses these.
	reached checkpoint // how far the log was known to be complete when the segment was closed
	isIdle  bool       // an empty segment that records an idle log; the next file replaces it
}

// recipientsHash returns a hash of a set of public keys, or "" if it is empty.
func recipientsHash(recipients []age.Recipient) string {
	var keys []string
	for _, r := range recipients {
		keys = append(keys, fmt.Sprint(r))
	}
	if slices.Sort(keys); len(keys) == 0 {
		return ""
	}
	sum := sha256.Sum256(fmt.Append(nil, keys))
	return fmt.Sprintf("%x", sum[:8])
}

func (s *Segment) encode(compressor *zstd.Encoder, recipients []age.Recipient) ([]byte, error) {
	var before int64
	body := codec.PutList(nil, s.Times, func(b []byte, t time.Time) []byte {
		b, before = codec.PutUint(b, uint64(t.UnixMilli()-before)), t.UnixMilli()
		return b
	})
	body = paxos.AppendEnvelope(body, paxos.Envelope{Message: paxos.Chosen{First: s.First, Entries: s.Entries}})
	body = compressor.EncodeAll(body, nil)
	if len(recipients) > 0 {
		var sealed bytes.Buffer
		w, err := age.Encrypt(&sealed, recipients...)
		if err != nil {
			return nil, err
		}
		_, err = w.Write(body)
		if err = errors.Join(err, w.Close()); err != nil {
			return nil, err
		}
		body = sealed.Bytes()
	}
	head, err := json.Marshal(header{s.Name(), s.History, s.Revision, recipientsHash(recipients), s.logTime})
	content := codec.PutBytes(codec.PutBytes([]byte(segmentMagic), head), body)
	return binary.BigEndian.AppendUint64(content, xxhash.Sum64(content)), err
}

// decodeSegment checks a file, and reads its header.
func decodeSegment(f *File, content []byte) (*Segment, error) {
	end := len(content) - checksumBytes
	if end < len(segmentMagic) || xxhash.Sum64(content[:end]) != binary.BigEndian.Uint64(content[end:]) {
		return nil, errors.New("it does not match its checksum")
	}
	if !bytes.HasPrefix(content, []byte(segmentMagic)) {
		return nil, fmt.Errorf("%s %w", f.Name(), errNewer)
	}
	r := codec.NewReader(content[len(segmentMagic):end])
	head, body := r.Bytes("header"), r.Bytes("body")
	var h header
	if err := errors.Join(r.End(paxos.ErrFormat), json.Unmarshal(head, &h)); err != nil {
		return nil, err
	} else if h.Name != f.Name() {
		return nil, fmt.Errorf("it was written as %.200q", h.Name)
	}
	return &Segment{File: *f, History: h.History, Revision: h.Revision, recipientsID: h.Keys, logTime: h.LogTime,
		body: body}, nil
}

// decodeEntries decrypts and decompresses the body, and fills in Entries and Times. If Catalog.Survey has found that
// the writer's clock was wrong, all entries get the file's corrected time.
func (s *Segment) decodeEntries(identities []age.Identity) error {
	if s.recipientsID != "" {
		compressed, err := backups.Decrypt(bytes.NewReader(s.body), identities)
		if err != nil {
			return err
		} else if s.body, err = io.ReadAll(compressed); err != nil {
			return err
		}
	}
	decompressor, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(maxBodyBytes))
	if err != nil {
		return err
	}
	defer decompressor.Close()
	plain, err := decompressor.DecodeAll(s.body, nil)
	if s.body = nil; err == nil {
		err = s.decodeBody(plain)
	}
	for i := range s.Times {
		if s.IsMistimed() {
			s.Times[i] = s.EffectiveTime()
		}
	}
	return err
}

func (s *Segment) decodeBody(body []byte) error {
	r := codec.NewReader(body)
	var millis int64
	for range r.Length(1, "times") {
		millis += int64(r.Uint("time"))
		s.Times = append(s.Times, time.UnixMilli(millis))
	}
	envelope, err := paxos.DecodeEnvelope(r.Rest())
	if err != nil {
		return err
	}
	chosen, _ := envelope.Message.(paxos.Chosen)
	s.Entries = chosen.Entries
	if len(s.Times) != len(s.Entries) || s.First+paxos.Slot(len(s.Entries)) != s.Last+1 ||
		!areConsecutiveFrom(s.First, s.Entries) {
		return errors.New("it has other slots than its name says")
	}
	return nil
}

// areConsecutiveFrom reports whether entries have the slots first, first+1, and so on.
func areConsecutiveFrom(first paxos.Slot, entries []paxos.Entry) bool {
	for i := range entries {
		if entries[i].Slot != first+paxos.Slot(i) {
			return false
		}
	}
	return true
}

// Reader reads the segments in a place: a directory or a bucket.
type Reader struct {
	Place      backups.Place
	Identities []age.Identity
}

// Check verifies a segment's checksum, and returns it without entries. It needs no identity. Any failure of that one
// file is a *DamageError.
func (r Reader) Check(ctx context.Context, f *File) (s *Segment, _ error) {
	content, err := backups.ReadAll(ctx, r.Place, f.Name())
	if err == nil {
		s, err = decodeSegment(f, content)
	}
	return s, r.asDamage(ctx, f, err)
}

// CanOpen returns an error if none of the identities (age's private keys) can decrypt a segment that Check has
// returned.
func (r Reader) CanOpen(s *Segment) (err error) {
	if s.recipientsID != "" {
		_, err = backups.Decrypt(bytes.NewReader(s.body), r.Identities)
	}
	return err
}

// Read is like Check, but also decodes the entries.
func (r Reader) Read(ctx context.Context, f *File) (*Segment, error) {
	s, err := r.Check(ctx, f)
	if err != nil {
		return nil, err
	}
	return s, r.asDamage(ctx, f, s.decodeEntries(r.Identities))
}
