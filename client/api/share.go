package api

import "time"

// Share is a limited resource of a process, such as its memory, for which callers queue.
type Share struct {
	// Name is "memory", "connections", "files", "processors", "exports" or "writes".
	Name string `json:"name"`
	// Waiting is how many requests wait for their turn.
	Waiting int `json:"waiting"`
	// Full reports that the share has room for few or no more connections.
	Full bool `json:"full,omitempty"`
	// Heaviest lists up to three callers that use the most, in descending order.
	Heaviest []HeavyCaller `json:"heaviest"`
}

// HeavyCaller is a caller that uses much of a Share.
type HeavyCaller struct {
	// Name is the user's name. Without a user it is the connection's address, or the host's if the host has several
	// connections.
	Name string `json:"name"`
	// Percent is the amount that the caller holds or waits for. It is relative to the share's size, or to the total
	// demand of all callers if that is larger.
	Percent int `json:"percent"`
}

// RefusedReads describes the reads that were refused because their answers can never fit into a node's memory.
type RefusedReads struct {
	// Count is the number of refused reads. It restarts after an hour without any.
	Count int `json:"count"`
	// Last is the time of the latest refusal, and Caller is the sender of that read.
	Last   time.Time `json:"last"`
	Caller string    `json:"caller"`
}
