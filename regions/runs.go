package regions

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// RunRecord is what the clusters keep about one run. It contains no secrets, since everybody who may read the ConfigMap can read it.
type RunRecord struct {
	ID      string    `json:"id"`
	Who     string    `json:"who,omitempty"`     // user@host
	Command string    `json:"command,omitempty"` // without its arguments, such as quorate apply
	Version string    `json:"version,omitempty"` // of quorate
	Plan    string    `json:"plan,omitempty"`    // its digest
	Summary string    `json:"summary,omitempty"` // what the plan does, in a line
	Started time.Time `json:"started"`
	Told    time.Time `json:"told"`           // when the run wrote this
	Steps   int       `json:"steps"`          // of the plan
	Done    int       `json:"done"`           // how many of them are done, with those that had nothing to do
	Step    string    `json:"step,omitempty"` // the last one that began
	Ended   time.Time `json:"ended,omitzero"`
	Outcome Outcome   `json:"outcome,omitempty"`
	Reason  string    `json:"reason,omitempty"` // why it failed
	// Silence is true if the run failed because a cluster did not answer. That says nothing about what the run wanted.
	Silence bool `json:"silence,omitempty"`
	// Topology is the ID of the topology that the run worked towards (TopologyID). Sets is a digest of the StatefulSets that
	// followed from it, without their numbers of replicas.
	Topology string `json:"topology,omitempty"`
	Sets     string `json:"sets,omitempty"`
	// TakesBack is the digest of the StatefulSets that a rollback left; it is empty if the run is no rollback.
	TakesBack string `json:"takes_back,omitempty"`
	// Untried is true if replicas still had to be updated when all steps were done, because a cluster did not answer. So it is
	// not known whether Sets works.
	Untried bool `json:"untried,omitempty"`
	// Before is the earlier run whose pod templates ran everywhere when this one began. If this run fails, it goes back there
	// by itself. It is empty if the run does not do that.
	Before string `json:"before,omitempty"`
}

// worked reports whether replicas ran what the run wanted, and ran well.
func (r RunRecord) worked() bool { return r.Outcome == OutcomeDone && !r.Untried }

// OnlyResizesBack reports whether the run is a rollback that keeps the StatefulSets, apart from their numbers of replicas.
func (r RunRecord) OnlyResizesBack() bool { return r.TakesBack != "" && r.TakesBack == r.Sets }

// Outcome is how a run ended. It is empty if the run did not record an end.
type Outcome string

// The outcomes of a run.
const (
	OutcomeDone        Outcome = "done"
	OutcomeFailed      Outcome = "failed"
	OutcomeStopped     Outcome = "stopped"     // after a step, because somebody asked for it
	OutcomeInterrupted Outcome = "interrupted" // in the middle of a step, because somebody asked for it
)

// CompareKnowledge orders records of the same run: the one that knows most comes first. A cluster that did not answer for a
// while has an earlier record.
func (r RunRecord) CompareKnowledge(o RunRecord) int {
	ended := func(r RunRecord) int { return min(len(r.Outcome), 1) }
	return cmp.Or(cmp.Compare(ended(o), ended(r)), o.Told.Compare(r.Told), cmp.Compare(o.Done, r.Done))
}

// What a cluster keeps about runs is limited: a ConfigMap has room for 1 MiB, and every look at the cluster reads it.
const (
	mostRuns     = 30
	mostRunBytes = 16 << 10
	mostWord     = 120 // bytes of a name, a version or a summary
	mostReason   = 400
)

// Runs is the document in which a cluster keeps its latest runs, newest first; it is empty if there are none. Fields that a
// newer quorate has added are kept.
type Runs string

// With puts a run in front and replaces what was known about it. If there are too many runs, the oldest are dropped. A document
// in a format that this quorate does not know stays as it is, and there is an error. One that cannot be read at all is started
// anew.
func (r Runs) With(run RunRecord) (Runs, error) {
	known, err := openKept(string(r), "runs")
	if _, later := errors.AsType[laterFormat](err); later {
		return r, err
	}
	entry, err := json.Marshal(run.bounded())
	if err != nil {
		return r, fmt.Errorf("cannot encode run %s: %w", run.ID, err)
	}
	known.entries = slices.DeleteFunc(known.entries, func(e json.RawMessage) bool { return readRun(e).ID == run.ID })
	known.entries = slices.Insert(known.entries, 0, json.RawMessage(entry))
	for known.entries = known.entries[:min(len(known.entries), mostRuns)]; ; known.entries = known.entries[:len(known.entries)-1] {
		text, err := known.encode()
		if err != nil || len(text) <= mostRunBytes || len(known.entries) == 1 {
			return Runs(text), err
		}
	}
}

// List returns the runs that can be read, newest first, and an error if some cannot.
func (r Runs) List() ([]RunRecord, error) {
	known, err := openKept(string(r), "runs")
	var out []RunRecord
	for i, entry := range known.entries {
		if run := readRun(entry); run.ID != "" {
			out = append(out, run)
			continue
		}
		err = errors.Join(err, fmt.Errorf("entry %d of the run history in the state ConfigMap is corrupt", i+1))
	}
	return out, err
}

// readRun returns a run without an ID if the entry is damaged.
func readRun(entry json.RawMessage) RunRecord {
	var run RunRecord
	if json.Unmarshal(entry, &run) != nil {
		return RunRecord{}
	}
	return run
}

// bounded returns the record with every text cut to its maximum length.
func (r RunRecord) bounded() RunRecord {
	for _, text := range []*string{
		&r.ID, &r.Who, &r.Command, &r.Version, &r.Plan, &r.Summary, &r.Step, &r.Topology, &r.Sets, &r.TakesBack, &r.Before,
	} {
		*text = cut(*text, mostWord)
	}
	r.Reason = cut(r.Reason, mostReason)
	return r
}

// cut keeps at most that many bytes of a text, and only whole characters.
func cut(text string, most int) string {
	text = strings.ToValidUTF8(text, "\ufffd")
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most-len("…")], "") + "…"
}
