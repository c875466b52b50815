package rest

import (
	"errors"
	"slices"
	"strings"

	"paxos/client/api"
	"paxos/internal/base/jsonlines"
	"paxos/internal/kv"
	"paxos/internal/node/httpio"
	"paxos/paxos"
)

// record is a key in the form in which reads return it, such as a line of paxosctl get --prefix KEY -o ndjson. With
// ?import, posting a record puts that key.
type record struct {
	Key         string        `json:"key"`
	KeyBase64   api.Bytes     `json:"key_base64"`
	Value       *string       `json:"value"`
	ValueBase64 []byte        `json:"value_base64"`
	Lease       *kv.LeaseID   `json:"lease"`
	Create      *paxos.Number `json:"create_revision"`
	Mod         *paxos.Number `json:"mod_revision"`
	Version     *paxos.Number `json:"version"`
	api.Freshness
	// The fields that paxosctl export adds. Leased marks a key that had a lease. First and Last mark the ends of the
	// export, so that a truncated one is noticed.
	Leased bool `json:"leased"`
	First  bool `json:"first"`
	Last   bool `json:"last"`
}

const (
	recordHint = `a line is a key as "paxosctl get --prefix KEY -o ndjson" writes it, for example ` +
		`{"key":"a","value":"1"}, or with key_base64 and value_base64; ` +
		`jq -c '.keys[]' converts an answer with "keys" to such lines`
	linesHint = `lines need the header "Content-Type: application/x-ndjson", and exported keys also need ?import; ` +
		`curl needs --data-binary, since -d removes the line feeds`
	valueHint = `a value was added to the log, under "key" as its idempotency key; ` +
		`to set keys of the store, post such lines to /kv?import`
	importHint     = "to set these keys, post the lines to /kv?import"
	endedLeaseHint = `the key's lease has ended: omit "lease" to keep the key permanently, ` +
		`or first grant the lease again under its id, with POST /lease`
	reservedKeyHint = `nothing was written for this line: values, locks and elections are not imported; ` +
		`post {"value":"…"} to add a value to the log`
)

var (
	errTruncatedExport = errors.New(
		`the export is cut off: its first key announces a key with "last":true, and there is none`)
	errExportLine = errors.New("the line is an exported key, not a command; the following lines were not read")
)

// isExportLine reports whether a line begins with a record that has a field of a read or an export, which no command
// has.
func isExportLine(line []byte) bool {
	for object := range jsonlines.Objects(line) {
		var r record
		return paxos.StrictJSON(object, &r) == nil &&
			(r.Create != nil || r.Mod != nil || r.Version != nil || r.First || r.Last || r.Leased)
	}
	return false
}

// readLine reads a line of /kv or /send: a record in an import, and a command otherwise.
func (req *ndjsonRequest) readLine(b []byte) (*pendingCommand, error) {
	s := req.server
	if !req.isImport {
		c, err := s.readCommand(b)
		if err != nil {
			return nil, httpio.BadRequest(err, commandHint)
		}
		return c, nil
	}
	var r record
	if err := paxos.StrictJSON(b, &r); err != nil {
		return nil, httpio.BadRequest(err, recordHint)
	}
	req.awaitsLastKey = (req.awaitsLastKey || r.First) && !r.Last
	return s.putRecord(&r)
}

func (s *storeWriter) putRecord(r *record) (*pendingCommand, error) {
	if r.Value == nil && r.ValueBase64 == nil {
		return nil, httpio.BadRequest(errors.New("the line has no value; "+
			"keys exported without values cannot be written"), recordHint)
	}
	if r.Leased {
		return nil, httpio.BadRequest(errors.New("the key had a lease, and is left out"),
			`to keep the key permanently, omit "leased"`)
	}
	c, err := s.newCommand(commandJSON{Put: &api.PutOp{Key: r.Key, KeyBase64: r.KeyBase64, Value: r.Value,
		ValueBase64: r.ValueBase64, Lease: r.Lease}})
	if err != nil {
		hint := recordHint
		if slices.ContainsFunc([]string{"values/", "locks/", "elections/"},
			func(own string) bool { return strings.HasPrefix(r.Key, own) }) {
			hint = reservedKeyHint
		}
		return nil, httpio.BadRequest(err, hint)
	}
	c.isRecord = true
	return c, nil
}
