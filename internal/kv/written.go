package kv

import "paxos/internal/base/codec"

// WrittenKey decodes the most frequent result, that of a transaction that put one key and read it back without its
// value. ok is false for any other result. It returns the same data as DecodeResult, but does not allocate, because the
// caller supplies the key's name.
func WrittenKey(b []byte, key string) (revision Revision, written KeyValue, ok bool) {
	if len(b) < 2 || b[0] != resultVersion || b[1] != hasSucceeded {
		return 0, KeyValue{}, false
	}
	r := codec.NewReader(b[2:])
	revision = Revision(r.Uint("revision"))
	if r.Uint("responses") != 2 || !readEmptyResponse(&r) || r.Uint("keys") != 1 ||
		string(r.Bytes("key")) != key || len(r.Bytes("value")) != 0 {
		return 0, KeyValue{}, false
	}
	written = KeyValue{Key: key, Create: Revision(r.Uint("create revision")), Mod: Revision(r.Uint("mod revision")),
		Version: r.Uint("version"), Lease: LeaseID(r.ID("lease"))}
	count, more, txn := r.Int("count"), r.Bool("more"), r.Bool("transaction")
	if r.End(ErrFormat) != nil || count != 1 || more || txn {
		return 0, KeyValue{}, false
	}
	return revision, written, true
}

// readEmptyResponse reads a response, and reports whether it is empty, like that of a put.
func readEmptyResponse(r *codec.Reader) bool {
	return r.Uint("keys") == 0 && r.Int("count") == 0 && !r.Bool("more") && !r.Bool("transaction") && !r.Failed()
}
