package paxos

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"unicode/utf8"
)

// The JSON form is meant for people. It is one flat object with the fields of the message and the
// optional header fields "from", "to", "cluster", "config" and "at".

type jsonHeader struct {
	Message string     `json:"message,omitempty"`
	From    NodeID     `json:"from,omitempty"`
	To      NodeID     `json:"to,omitempty"`
	Cluster *ClusterID `json:"cluster,omitempty"`
	Config  *Stamp     `json:"config,omitempty"`
	At      Slot       `json:"at,omitempty"`
}

var messageTypes = map[Kind]reflect.Type{}

func init() {
	for _, m := range []Message{Survey{}, Surveyed{}, Prepare{}, Promise{}, Accept{}, Accepted{}, Nack{}, Heartbeat{},
		Heard{}, Highest{}, HighestIs{}, Learn{}, CatchUp{}, Chosen{}, Voted{}, Finish{}, Propose{}, Proposed{},
		Refused{}, Notify{}, Handover{}, Init{}, Initialised{}, Form{}, Formed{}, Enroll{},
		Kept{}, StateIs{}, SnapshotAsk{}, SnapshotPart{}, Begin{}, Configured{}, Locate{}, Route{}} {
		messageTypes[m.Kind()] = reflect.TypeOf(m)
	}
}

// EncodeJSON returns the JSON form of e.
func EncodeJSON(e Envelope) ([]byte, error) {
	h := jsonHeader{Message: e.Message.Kind().String(), From: e.From, To: e.To, At: e.At}
	if !e.Cluster.IsZero() {
		h.Cluster = &e.Cluster
	}
	if !e.Config.IsZero() {
		h.Config = &e.Config
	}
	head, err := json.Marshal(h)
	if err != nil {
		return nil, err
	}
	// Without HTML escaping, values come back as they were sent.
	var body bytes.Buffer
	enc := json.NewEncoder(&body)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(e.Message); err != nil {
		return nil, err
	}
	fields := bytes.TrimSpace(body.Bytes())
	if len(fields) == 2 {
		return head, nil
	}
	return append(append(head[:len(head)-1], ','), fields[1:]...), nil
}

// DecodeJSON decodes an envelope with a message of the given kind. It rejects unknown fields, wrong
// types and trailing data.
func DecodeJSON(kind Kind, b []byte) (Envelope, error) {
	var fields map[string]json.RawMessage
	if err := StrictJSON(b, &fields); err != nil {
		return Envelope{}, err
	}
	if fields == nil {
		return Envelope{}, errors.New("a JSON object is needed, not null")
	}
	head := map[string]json.RawMessage{}
	for _, name := range []string{"message", "from", "to", "cluster", "config", "at"} {
		if f, ok := fields[name]; ok {
			head[name] = f
			delete(fields, name)
		}
	}
	var h jsonHeader
	if err := decodeFields(head, &h); err != nil {
		return Envelope{}, err
	}
	if h.Message != "" && h.Message != kind.String() {
		return Envelope{}, fmt.Errorf("this endpoint takes %q, not %q", kind.String(), h.Message)
	}
	e := Envelope{From: h.From, To: h.To, At: h.At}
	if h.Cluster != nil {
		e.Cluster = *h.Cluster
	}
	if h.Config != nil {
		e.Config = *h.Config
	}
	message := reflect.New(messageTypes[kind])
	if err := decodeFields(fields, message.Interface()); err != nil {
		return Envelope{}, err
	}
	e.Message = message.Elem().Interface().(Message)
	return normalize(e)
}

// normalize encodes and decodes e in binary, so that both forms yield the same messages and reject
// the same input, such as an invalid node id or an overlong key.
func normalize(e Envelope) (Envelope, error) {
	got, err := DecodeEnvelope(AppendEnvelope(nil, e))
	if err != nil {
		return Envelope{}, errors.New(strings.TrimPrefix(err.Error(), e.Message.Kind().String()+": "))
	}
	return got, nil
}

func decodeFields(fields map[string]json.RawMessage, to any) error {
	b, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	return StrictJSON(b, to)
}

// StrictJSON decodes exactly one JSON value without unknown fields. Its errors are meant for users.
func StrictJSON(b []byte, to any) error {
	// encoding/json would silently replace invalid UTF-8 with U+FFFD.
	if !utf8.Valid(b) {
		return errors.New("the JSON is not valid UTF-8")
	}
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	err := dec.Decode(to)
	var syntax *json.SyntaxError
	var typeErr *json.UnmarshalTypeError
	switch {
	case err == nil:
	case errors.Is(err, io.EOF):
		return errors.New("the body is empty; a JSON object is needed")
	case errors.Is(err, io.ErrUnexpectedEOF):
		return errors.New("the JSON ends too early")
	case errors.As(err, &syntax):
		return fmt.Errorf("malformed JSON at byte %d: %s", syntax.Offset, syntax.Error())
	case errors.As(err, &typeErr) && typeErr.Field != "":
		return fmt.Errorf("field %q is a JSON %s; %s is needed", typeErr.Field, typeErr.Value, kindOfJSON(typeErr.Type))
	case errors.As(err, &typeErr):
		return fmt.Errorf("a JSON %s was given; %s is needed", typeErr.Value, kindOfJSON(typeErr.Type))
	default:
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return errors.New("something follows the JSON value; exactly one is needed")
	}
	return checkUnambiguous(b)
}

func kindOfJSON(t reflect.Type) string {
	if reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
		return "a string"
	}
	switch t.Kind() {
	case reflect.String:
		return "a string"
	case reflect.Bool:
		return "true or false"
	case reflect.Uint32:
		return "a whole number from 0 to 4294967295"
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return "a string in base64"
		}
		return "a list"
	case reflect.Struct, reflect.Map:
		return "an object"
	default:
		return "a number"
	}
}
