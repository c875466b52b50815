package writes

import (
	"bytes"
	"unicode/utf8"

	"paxos/client"
	"paxos/internal/base/jsonlines"
	"paxos/kv"
)

// Most programs send commands in one plain form. It is read here without a decoder's reflection;
// whatever is not plainly of that form is left to the decoder, which reads the same of it, or says
// what is wrong.

// scanner reads JSON from the front. ok is false once something was not plain.
type scanner struct {
	b  []byte
	ok bool
}

// take takes a mark, if it comes next.
func (s *scanner) take(mark byte) bool {
	for len(s.b) > 0 && (s.b[0] == ' ' || s.b[0] == '\n' || s.b[0] == '\r' || s.b[0] == '\t') {
		s.b = s.b[1:]
	}
	if len(s.b) == 0 || s.b[0] != mark {
		return false
	}
	s.b = s.b[1:]
	return true
}

func (s *scanner) need(mark byte) { s.ok = s.take(mark) && s.ok }

// raw takes a string without escapes.
func (s *scanner) raw() []byte {
	s.need('"')
	for i, c := range s.b {
		switch {
		case c == '"' && s.ok:
			text := s.b[:i]
			s.b = s.b[i+1:]
			s.ok = utf8.Valid(text)
			return text
		case c < ' ', c == '\\':
			s.ok = false
			return nil
		}
	}
	s.ok = false
	return nil
}

func (s *scanner) text() string { return string(s.raw()) }

// object calls field with each name; the value comes next.
func (s *scanner) object(field func(name []byte)) {
	s.need('{')
	for first := true; s.ok && !s.take('}'); first = false {
		if !first {
			s.need(',')
		}
		name := s.raw()
		s.need(':')
		if s.ok {
			field(name)
		}
	}
}

// list calls element for each element of a field's list.
func (s *scanner) list(name string, element func()) {
	s.need('{')
	s.ok = string(s.raw()) == name && s.ok
	s.need(':')
	s.need('[')
	for first := true; s.ok && !s.take(']'); first = false {
		if !first {
			s.need(',')
		}
		element()
	}
	s.need('}')
}

// once keeps a field that is there twice from the plain ones.
func (s *scanner) once(there *bool) {
	s.ok = s.ok && !*there
	*there = true
}

func (s *scanner) command() (o commandJSON) {
	var keyed, put, valued bool
	s.object(func(name []byte) {
		switch string(name) {
		case "key":
			s.once(&keyed)
			o.Key = s.text()
		case "put":
			s.once(&put)
			o.Put = s.put()
		case "value":
			s.once(&valued)
			text := s.text()
			o.Value = &text
		default:
			s.ok = false
		}
	})
	return o
}

func (s *scanner) put() *client.PutOp {
	var keyed, valued bool
	put := &struct {
		client.PutOp
		value string
	}{}
	s.object(func(name []byte) {
		switch string(name) {
		case "key":
			s.once(&keyed)
			put.Key = s.text()
		case "value":
			s.once(&valued)
			put.value = s.text()
			put.Value = &put.value
		default:
			s.ok = false
		}
	})
	return &put.PutOp
}

// end reports whether all was plain, and nothing follows.
func (s *scanner) end() bool { return s.ok && len(bytes.TrimLeft(s.b, jsonlines.Blanks)) == 0 }

// scanCommand reads {"put":{"key":…,"value":…},"key":…} and the like.
func scanCommand(b []byte) (commandJSON, bool) {
	s := scanner{b, true}
	o := s.command()
	return o, s.end()
}

// scanCommands reads {"commands":[…]} of such.
func scanCommands(b []byte) (list []commandJSON, ok bool) {
	s := scanner{b, true}
	s.list("commands", func() { list = append(list, s.command()) })
	return list, s.end()
}

// scanPuts reads {"then":[{"put":{"key":"…","value":"…"}},…]}, as most large transactions are. A decoder
// would go over them three times (paxos.StrictJSON, maskItems).
func (s *Server) scanPuts(b []byte) (ops []kv.Op, ok bool) {
	in := scanner{b, true}
	ops = make([]kv.Op, 0, min(bytes.Count(b, []byte(`"put"`)), s.Node.Settings.MaxOperations))
	in.list("then", func() {
		var given bool
		in.object(func(name []byte) {
			in.once(&given)
			put := in.put()
			if in.ok = in.ok && string(name) == "put" && len(ops) < cap(ops) && put.Key != "" &&
				put.Value != nil; in.ok {
				in.ok = s.CheckKey(put.Key) == nil && len(*put.Value) <= s.Settings.MaxValueBytes
				ops = append(ops, kv.Op{Put: &kv.Put{Key: put.Key, Value: *put.Value}})
			}
		})
		in.ok = in.ok && given
	})
	return ops, in.end() && len(ops) > 0
}
