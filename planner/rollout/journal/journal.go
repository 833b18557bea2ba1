// Package journal is the write-ahead log of a run: each step's intent, the resource versions that it was based on, and its outcome. Start
// reading at Journal.Append and Replay.
//
// A journal is an append-only file of JSON lines. An intent is fsynced before the engine acts on it, so the last possible action is known
// after any crash. Replay ignores a final line without a newline: it is a torn write that was never acted on.
package journal

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

// FormatVersion is the version of a journal entry.
const FormatVersion = "1.0"

// Event is the type of a journal entry.
type Event string

// The events of a run.
const (
	RunStarted   Event = "run-started"
	RunEnded     Event = "run-ended"
	StepIntended Event = "step-intended" // written before the engine acts
	StepWrote    Event = "step-wrote"    // one write that a cluster acknowledged
	StepDone     Event = "step-done"
	StepSkipped  Event = "step-skipped" // it was already done
	StepFailed   Event = "step-failed"
)

// Entry is one line of a journal.
type Entry struct {
	FormatVersion string    `json:"format_version"`
	Sequence      int       `json:"seq"` // from 1, without gaps
	Time          time.Time `json:"time"`
	Run           string    `json:"run"`
	Event         Event     `json:"event"`
	Step          string    `json:"step,omitempty"`
	Kind          string    `json:"kind,omitempty"`
	Detail        string    `json:"detail,omitempty"`
	// Seen holds the resource versions, per cluster and resource, that the write was based on.
	Seen map[string]map[string]string `json:"seen,omitempty"`
	// Cluster, Object and ResourceVersion identify what a write changed.
	Cluster         string `json:"cluster,omitempty"`
	Object          string `json:"object,omitempty"`
	ResourceVersion string `json:"resource_version,omitempty"`
}

// File is what a journal writes to, such as an *os.File.
type File interface {
	io.Writer
	Sync() error
}

// Journal appends entries to a file. It is safe for concurrent use.
type Journal struct {
	mu       sync.Mutex
	file     File
	run      string
	now      func() time.Time
	seq      int   // of the last durable entry
	writeErr error // the first failure, after which the file's tail is unknown
}

// New starts the journal of one run.
func New(file File, run string, now func() time.Time) *Journal {
	return &Journal{file: file, run: run, now: now}
}

// Append fills in the sequence, time and run, writes the entry and fsyncs it. After a failure the file may end in a partial line, so
// every later call returns the same error, which keeps the engine from acting without a record.
func (j *Journal) Append(e Entry) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.writeErr != nil {
		return j.writeErr
	}
	e.FormatVersion, e.Sequence, e.Time, e.Run = FormatVersion, j.seq+1, j.now().UTC(), j.run
	line, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("journal of run %s: cannot encode entry %d: %w", j.run, e.Sequence, err)
	}
	if _, err := j.file.Write(append(line, '\n')); err != nil {
		j.writeErr = fmt.Errorf("journal of run %s: cannot write entry %d: %w", j.run, e.Sequence, err)
		return j.writeErr
	}
	if err := j.file.Sync(); err != nil {
		j.writeErr = fmt.Errorf("journal of run %s: cannot sync entry %d to disk: %w", j.run, e.Sequence, err)
		return j.writeErr
	}
	j.seq++
	return nil
}

// Replay reads a journal's entries in order, ignoring anything after the last newline. If a line is corrupt, out of sequence or of an
// unknown major format version, it returns the preceding entries and an error that names the line.
func Replay(r io.Reader) ([]Entry, error) {
	var out []Entry
	lines := bufio.NewReader(r)
	for number := 1; ; number++ {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return out, nil
		}
		if err != nil {
			return out, fmt.Errorf("cannot read journal after line %d: %w", number-1, err)
		}
		e, err := decodeEntry(line)
		if err == nil {
			err = checkSequence(out, e)
		}
		if err != nil {
			return out, fmt.Errorf("journal line %d is corrupt: %w", number, err)
		}
		out = append(out, e)
	}
}

func decodeEntry(line []byte) (Entry, error) {
	var e Entry
	if err := json.Unmarshal(line, &e); err != nil {
		return Entry{}, err
	}
	if major, _, _ := strings.Cut(e.FormatVersion, "."); major != "1" {
		return Entry{}, fmt.Errorf("unsupported format version %q: this version of quorate reads 1.x", e.FormatVersion)
	}
	return e, nil
}

// checkSequence checks that no entry is missing between the last one and e.
func checkSequence(before []Entry, e Entry) error {
	last := Entry{Run: e.Run}
	if n := len(before); n > 0 {
		last = before[n-1]
	}
	if e.Sequence != last.Sequence+1 || e.Run != last.Run {
		return fmt.Errorf("entries are out of sequence: entry %d of run %q follows entry %d of run %q", e.Sequence, e.Run,
			last.Sequence, last.Run)
	}
	return nil
}
