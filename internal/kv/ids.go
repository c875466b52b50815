package kv

import "paxos/paxos"

// MarshalJSON implements json.Marshaler; 64-bit numbers are strings in JSON.
func (r Revision) MarshalJSON() ([]byte, error) { return paxos.Number(r).MarshalJSON() }

// UnmarshalJSON implements json.Unmarshaler.
func (r *Revision) UnmarshalJSON(b []byte) error { return (*paxos.Number)(r).UnmarshalJSON(b) }
