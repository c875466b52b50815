package database

import (
	"bytes"
	"encoding/json"
	"time"
)

// Statement is one or more SQL statements. Each takes as many of Args as it has parameters.
type Statement struct {
	SQL  string `json:"sql"`
	Args []any  `json:"args,omitempty"`
	// NoForeignKeys is for rebuilding a table, whose DROP would otherwise delete the rows that refer to it.
	NoForeignKeys bool `json:"no_foreign_keys,omitempty"`
}

// Result is the result of the last statement. If Error is set, the statements had no effect.
type Result struct {
	Columns      []string `json:"columns,omitempty"`
	Rows         [][]any  `json:"rows,omitempty"`
	Changes      int64    `json:"changes,omitempty"`
	LastInsertID int64    `json:"last_insert_id,omitempty"`
	Error        string   `json:"error,omitempty"`
}

// command is a Statement, or sets the clock.
type command struct {
	Statement
	Clock int64 `json:"clock,omitempty"` // Unix time in milliseconds
	// IsStrict is true if all of today's rules apply to the command. It is false in commands that earlier releases
	// proposed. Other replicas may have applied such a command already, so a newer rule must not change its effect or
	// its result.
	IsStrict bool `json:"strict,omitempty"`
}

// Command returns the command that executes s. Its result is a Result in JSON.
func (s Statement) Command() ([]byte, error) {
	return json.Marshal(command{Statement: s, IsStrict: true})
}

// SetClock returns the command that sets the database's clock. Between two such commands, the clock advances with log
// time.
func SetClock(now time.Time) []byte {
	data, _ := json.Marshal(command{Clock: now.UnixMilli()}) // a number always encodes
	return data
}

func (c *command) decode(data []byte) error {
	in := json.NewDecoder(bytes.NewReader(data))
	in.UseNumber()
	return in.Decode(c)
}

func (r Result) encode() []byte {
	data, _ := json.Marshal(r) // readRow returns only values that encode
	return data
}
