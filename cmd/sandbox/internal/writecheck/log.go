// Package writecheck implements `sandbox witness`, a client that continuously writes to etcd and reads the writes back. From its log, it
// reports lost writes, errors and the longest gap between acknowledged writes. Like an application, it connects only by DNS name. Start
// with Checker.Run and Analyze.
package writecheck

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"time"
)

// The operations in a log.
const (
	OpWrite     = "write" // writes a new key
	OpRead      = "read"  // reads the last acknowledged write, linearizably
	OpReadAll   = "find"  // lists all keys at the end of the run
	OpMarkPhase = "mark"  // starts a phase; not an etcd request
)

// LogEntry is one operation and its result. A log has one JSON object per line.
type LogEntry struct {
	At             time.Time `json:"at"` // when the operation completed
	Op             string    `json:"op"`
	Sequence       int       `json:"n"` // the sequence number written or read
	DurationMillis float64   `json:"took_ms"`
	Endpoint       string    `json:"endpoint,omitempty"`
	Found          []int     `json:"found,omitempty"`   // OpReadAll: all sequence numbers, ascending
	Missing        bool      `json:"missing,omitempty"` // OpRead: the acknowledged write was not found
	Phase          string    `json:"phase,omitempty"`   // OpMarkPhase: the name of the phase
	Error          string    `json:"error,omitempty"`   // a failed write may still have been committed
}

// MarkPhase logs the start of a phase. A Checker may write to the same log concurrently.
func MarkPhase(log io.Writer, at time.Time, phase string) error {
	line, err := json.Marshal(LogEntry{At: at, Op: OpMarkPhase, Phase: phase})
	if err == nil {
		_, err = log.Write(append(line, '\n')) // A single write keeps concurrent lines from interleaving.
	}
	if err != nil {
		return fmt.Errorf("mark phase %s in the witness's log: %w", phase, err)
	}
	return nil
}

// ReadLog decodes a log, ignoring a truncated last line.
func ReadLog(r io.Reader) ([]LogEntry, error) {
	var entries []LogEntry
	lines := bufio.NewReader(r)
	for number := 1; ; number++ {
		line, err := lines.ReadBytes('\n')
		if err == io.EOF {
			return entries, nil
		}
		if err != nil {
			return nil, fmt.Errorf("read line %d of the witness's log: %w", number, err)
		}
		var entry LogEntry
		if err := json.Unmarshal(line, &entry); err != nil {
			return nil, fmt.Errorf("read line %d of the witness's log: %w", number, err)
		}
		entries = append(entries, entry)
	}
}
