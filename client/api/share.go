package api

import "time"

// Share is a part of a process that callers take turns for.
type Share struct {
	// Name is "memory", "connections", "files", "processors", "exports" or "writes".
	Name string `json:"name"`
	// Waiting is how many requests wait for their turn.
	Waiting int `json:"waiting"`
	// Full says that the share has room for few more connections, or none.
	Full bool `json:"full,omitempty"`
	// Heaviest are up to three callers, the heaviest first.
	Heaviest []HeavyCaller `json:"heaviest"`
}

// HeavyCaller is a caller who takes much of a Share.
type HeavyCaller struct {
	// Name is the user, or else the address of the connection, or of the host if that has several.
	Name string `json:"name"`
	// Percent is what the caller holds or waits for: of the share, or of all callers' demand if that is more.
	Percent int `json:"percent"`
}

// RefusedReads are the reads whose answers can never fit into a node's memory.
type RefusedReads struct {
	// Count is how many were refused since an hour without any.
	Count int `json:"count"`
	// Last is when the last one was refused, and Caller who had sent it.
	Last   time.Time `json:"last"`
	Caller string    `json:"caller"`
}
