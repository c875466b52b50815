package wire_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"pgregory.net/rapid"

	"paxos/internal/kv"
	"paxos/internal/wire"
	"paxos/paxos"
)

// randomFrames returns a few random frames, both encoded and as a list.
func randomFrames(t *rapid.T) (all []byte, frames [][]byte) {
	for range rapid.IntRange(0, 20).Draw(t, "frames") {
		start := len(all)
		id := rapid.Uint64().Draw(t, "id")
		randomBytes := func(what string) []byte {
			return rapid.SliceOfN(rapid.Byte(), 0, 1<<rapid.IntRange(0, 18).Draw(t, "size")).Draw(t, what)
		}
		switch rapid.IntRange(0, 4).Draw(t, "kind") {
		case 0:
			all = wire.AppendHeartbeat(all)
		case 1:
			all = wire.AppendWrite(all, id, time.Duration(rapid.Int64Range(0, 1<<40).Draw(t, "µs"))*time.Microsecond,
				rapid.String().Draw(t, "key"), randomBytes("body"))
		case 2:
			all = wire.AppendApplied(all, wire.Applied{ID: id, Slot: paxos.Slot(rapid.Uint64().Draw(t, "slot")), Position: rapid.Uint32().Draw(t, "position"),
				Name: paxos.CommandName{Session: paxos.SessionID(rapid.Uint64().Draw(t, "session")),
					Sequence: 3}, Result: randomBytes("result")})
		case 3:
			all = wire.AppendRefused(all, id, randomBytes("problem"))
		case 4:
			all = wire.AppendText(all, wire.KindLeaving, rapid.String().Draw(t, "words"))
		}
		frames = append(frames, all[start:])
	}
	return all, frames
}

// The bytes may arrive in pieces of any size. The bytes of kept frames must not change.
func TestFramesRoundTripInPiecesOfAnySize(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all, frames := randomFrames(t)
		var from io.Reader = bytes.NewReader(all)
		switch rapid.IntRange(0, 2).Draw(t, "pieces") {
		case 0:
			from = iotest.HalfReader(from)
		case 1:
			from = iotest.DataErrReader(from)
		}
		newFrames, kept := wire.NewFrames, rapid.Bool().Draw(t, "kept")
		if kept {
			newFrames = wire.NewKeptFrames
		}
		f := newFrames(from)
		var seen [][]byte
		for i := range frames {
			kind, content, err := f.Next()
			if err != nil || !bytes.Equal(reencode(t, kind, content), frames[i]) {
				t.Fatalf("frame %d of %d: kind %d, %v", i, len(frames), kind, err)
			}
			seen = append(seen, content)
		}
		if _, _, err := f.Next(); err != io.EOF {
			t.Fatalf("at the end: %v", err)
		}
		for i, content := range seen {
			if kept && len(content) > 0 && !bytes.Equal(content, frames[i][5:]) {
				t.Fatalf("frame %d was overwritten", i)
			}
		}
	})
}

func TestKeptFramesSurviveLaterReads(t *testing.T) {
	var all []byte
	for i := range 300 {
		all = wire.AppendRefused(all, uint64(i), bytes.Repeat([]byte{byte(i)}, 1000))
	}
	var seen [][]byte
	for f := wire.NewKeptFrames(bytes.NewReader(all)); len(seen) < 300; {
		_, content, err := f.Next()
		if err != nil {
			t.Fatal(err)
		}
		seen = append(seen, content)
	}
	for i, content := range seen {
		if id, problem, err := wire.DecodeRefused(content); err != nil || id != uint64(i) ||
			problem[0] != byte(i) || problem[999] != byte(i) {
			t.Fatalf("frame %d is %d now, %v", i, id, err)
		}
	}
}

// reencode decodes a frame's content, and returns the frame encoded again.
func reencode(t *rapid.T, kind wire.Kind, content []byte) []byte {
	switch kind {
	case 0:
		return wire.AppendHeartbeat(nil)
	case wire.KindWrite:
		w, err := wire.DecodeWrite(content)
		if err != nil {
			t.Fatal(err)
		}
		return wire.AppendWrite(nil, w.ID, w.Timeout, string(w.Key), w.Body)
	case wire.KindApplied:
		a, err := wire.DecodeApplied(content)
		if err != nil {
			t.Fatal(err)
		}
		return wire.AppendApplied(nil, a)
	case wire.KindRefused:
		id, problem, err := wire.DecodeRefused(content)
		if err != nil {
			t.Fatal(err)
		}
		return wire.AppendRefused(nil, id, problem)
	}
	return wire.AppendText(nil, kind, string(content))
}

func TestTruncatedFrameIsNotACleanEOF(t *testing.T) {
	whole := wire.AppendWrite(nil, 7, time.Second, "key", []byte("body"))
	for cut := range whole {
		_, _, err := wire.NewFrames(bytes.NewReader(whole[:cut])).Next()
		if want := map[bool]error{true: io.EOF, false: io.ErrUnexpectedEOF}[cut == 0]; err != want {
			t.Errorf("cut at %d: %v", cut, err)
		}
	}
	for cut := range len(whole) - 9 { // a truncated body is still a valid body
		if _, err := wire.DecodeWrite(whole[5 : 5+cut]); !errors.Is(err, wire.ErrFrame) {
			t.Errorf("content cut at %d: %v", cut, err)
		}
	}
}

// A frame that claims a large length must not make the reader allocate that much.
func TestClaimedLengthDoesNotDecideTheAllocation(t *testing.T) {
	input := append([]byte{0, 0x7f, 0xff, 0xff, 1, 1}, make([]byte, 100<<10)...)
	allocated := testing.Benchmark(func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if _, _, err := wire.NewFrames(bytes.NewReader(input)).Next(); err != io.ErrUnexpectedEOF {
				b.Fatal(err)
			}
		}
	}).AllocedBytesPerOp()
	if allocated > 1<<20 {
		t.Errorf("%d bytes were allocated", allocated)
	}
}

// The frame is a put with id 1, without a key or conditions.
func TestTheFrameInTheDocsIsAPut(t *testing.T) {
	docs, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	body := kv.Encode(kv.Txn{Then: []kv.Op{{Put: &kv.Put{Key: "k", Value: "v"}}}})
	frame := fmt.Sprintf("%x", wire.AppendWrite(nil, 1, 0, "", body))
	for line := range strings.Lines(string(docs)) {
		if strings.ReplaceAll(strings.Trim(line, "/\t\r\n"), " ", "") == frame {
			return
		}
	}
	t.Errorf("doc.go does not show %s", frame)
}

func FuzzWire(f *testing.F) {
	f.Add(wire.AppendWrite(wire.AppendHeartbeat(nil), 7, time.Second, "key", []byte("body")))
	f.Add(wire.AppendApplied(nil, wire.Applied{ID: 1 << 40, Slot: 9, Position: 2, Result: []byte{1, 2}}))
	f.Add(wire.AppendRefused(nil, 3, []byte("{}")))
	f.Add(wire.AppendText(nil, wire.KindFault, "because"))
	f.Add(wire.AppendRead(nil,
		wire.Read{ID: 5, Timeout: time.Second, Consistency: wire.AfterSession, Binary: true, Seen: 1 << 33}, "key"))
	f.Add(wire.AppendAnswer(nil, wire.Answer{ID: 5, Status: 200, Head: []byte("Vary: Accept\r\n"), Body: []byte("value")}))
	f.Add([]byte{0xff, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		frames := wire.NewFrames(bytes.NewReader(b))
		for at := 0; ; {
			kind, content, err := frames.Next()
			if err != nil {
				if err != io.EOF && err != io.ErrUnexpectedEOF && !errors.Is(err, wire.ErrFrame) {
					t.Fatal(err)
				}
				return
			}
			size := 4
			if kind != 0 {
				size += 1 + len(content)
			}
			checkCanonical(t, kind, content, b[at:at+size])
			at += size
		}
	})
}

// checkCanonical checks that accepted content encodes to the same bytes again, so each frame has only one encoding.
func checkCanonical(t *testing.T, kind wire.Kind, content, frame []byte) {
	var encoded []byte
	switch kind {
	case wire.KindWrite:
		w, err := wire.DecodeWrite(content)
		if err != nil {
			return
		}
		encoded = wire.AppendWrite(nil, w.ID, w.Timeout, string(w.Key), w.Body)
	case wire.KindApplied:
		a, err := wire.DecodeApplied(content)
		if err != nil {
			return
		}
		encoded = wire.AppendApplied(nil, a)
	case wire.KindRefused:
		id, problem, err := wire.DecodeRefused(content)
		if err != nil {
			return
		}
		encoded = wire.AppendRefused(nil, id, problem)
	case wire.KindRead:
		r, err := wire.DecodeRead(content)
		if err != nil {
			return
		}
		encoded = wire.AppendRead(nil, r, string(r.Key))
	case wire.KindAnswer:
		a, err := wire.DecodeAnswer(content)
		if err != nil {
			return
		}
		encoded = wire.AppendAnswer(nil, a)
	case wire.KindFound:
		f, err := wire.DecodeFound(content)
		if err != nil {
			return
		}
		encoded = wire.AppendFound(nil, &f)
	default:
		return
	}
	if !bytes.Equal(encoded, frame) {
		t.Fatalf("%x is encoded again as %x", frame, encoded)
	}
}

func BenchmarkReadWrite(b *testing.B) {
	content := wire.AppendWrite(nil, 1<<20, time.Second, "call-0000000001", make([]byte, 256))[5:]
	b.ReportAllocs()
	for b.Loop() {
		if _, err := wire.DecodeWrite(content); err != nil {
			b.Fatal(err)
		}
	}
}
