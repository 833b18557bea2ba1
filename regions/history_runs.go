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

// RunRecord is the stored summary of one run. It must contain no secrets, because it is kept in a ConfigMap.
type RunRecord struct {
	ID      string    `json:"id"`
	User    string    `json:"who,omitempty"`     // user@host
	Command string    `json:"command,omitempty"` // without its arguments, such as quorate apply
	Version string    `json:"version,omitempty"` // of quorate
	Plan    string    `json:"plan,omitempty"`    // its digest
	Summary string    `json:"summary,omitempty"` // one line about the plan
	Started time.Time `json:"started"`
	Updated time.Time `json:"told"`           // when the run last wrote this entry
	Steps   int       `json:"steps"`          // in the plan
	Done    int       `json:"done"`           // completed steps, including no-ops
	Step    string    `json:"step,omitempty"` // the last step that started
	Ended   time.Time `json:"ended,omitzero"`
	Outcome Outcome   `json:"outcome,omitempty"`
	Reason  string    `json:"reason,omitempty"` // why it failed
	// WasUnreachable is true if the run failed because a cluster was unreachable, which says nothing about the change itself.
	WasUnreachable bool `json:"silence,omitempty"`
	// Topology is the ID of the run's target topology (TopologyID). Sets is a digest of the StatefulSets rendered from it, without their
	// replica counts, and of its database configuration.
	Topology           string `json:"topology,omitempty"`
	StatefulSetsDigest string `json:"sets,omitempty"`
	// Reverts is the digest of the StatefulSets that a rollback reverts; empty for other runs.
	Reverts string `json:"takes_back,omitempty"`
	// IsIncomplete is true if the run finished with replicas still to update, because a cluster was unreachable. Sets is then not known to
	// work.
	IsIncomplete bool `json:"untried,omitempty"`
	// Before is the earlier run whose pod templates all replicas had when this run began. It is the target of an automatic rollback, and
	// empty if there is to be none.
	Before string `json:"before,omitempty"`
}

// succeeded reports whether the run finished and updated all replicas.
func (r RunRecord) succeeded() bool { return r.Outcome == OutcomeDone && !r.IsIncomplete }

// IsScaleOnlyRollback reports whether the run is a rollback that changes only the StatefulSets' replica counts.
func (r RunRecord) IsScaleOnlyRollback() bool {
	return r.Reverts != "" && r.Reverts == r.StatefulSetsDigest
}

// Outcome is how a run finished. It is empty if none was recorded.
type Outcome string

// The outcomes of a run.
const (
	OutcomeDone        Outcome = "done"
	OutcomeFailed      Outcome = "failed"
	OutcomeStopped     Outcome = "stopped"     // by the user, after a step
	OutcomeInterrupted Outcome = "interrupted" // by the user, during a step
)

// CompareFreshness orders entries for the same run, most up-to-date first. A cluster that was unreachable for a time has a stale entry.
func (r RunRecord) CompareFreshness(o RunRecord) int {
	ended := func(r RunRecord) int { return min(len(r.Outcome), 1) }
	return cmp.Or(cmp.Compare(ended(o), ended(r)), o.Updated.Compare(r.Updated), cmp.Compare(o.Done, r.Done))
}

// The run history is limited, because a ConfigMap holds at most 1 MiB and every observation reads it.
const (
	maxRecordedRuns    = 30
	maxRunHistoryBytes = 16 << 10
	maxFieldBytes      = 120 // for a name, a version or a summary
	maxReasonBytes     = 400
)

// RunHistory is the JSON document with a cluster's latest runs, newest first, or empty. Fields that a newer quorate has added are
// preserved.
type RunHistory string

// WithRun prepends a run, replaces its previous entry, and drops the oldest runs beyond the limits. A document in an unknown format is
// returned unchanged with an error. A corrupt one is replaced.
func (r RunHistory) WithRun(run RunRecord) (RunHistory, error) {
	known, err := parseVersionedList(string(r), "runs")
	if _, later := errors.AsType[unsupportedFormatError](err); later {
		return r, err
	}
	entry, err := json.Marshal(run.withTruncatedFields())
	if err != nil {
		return r, fmt.Errorf("cannot encode run %s: %w", run.ID, err)
	}
	known.entries = slices.DeleteFunc(known.entries, func(e json.RawMessage) bool { return decodeRunEntry(e).ID == run.ID })
	known.entries = slices.Insert(known.entries, 0, json.RawMessage(entry))
	for known.entries = known.entries[:min(len(known.entries), maxRecordedRuns)]; ; known.entries = known.entries[:len(known.entries)-1] {
		text, err := known.encodeJSON()
		if err != nil || len(text) <= maxRunHistoryBytes || len(known.entries) == 1 {
			return RunHistory(text), err
		}
	}
}

// List returns the readable runs, newest first, and an error if any entry is corrupt.
func (r RunHistory) List() ([]RunRecord, error) {
	known, err := parseVersionedList(string(r), "runs")
	var out []RunRecord
	for i, entry := range known.entries {
		if run := decodeRunEntry(entry); run.ID != "" {
			out = append(out, run)
			continue
		}
		err = errors.Join(err, fmt.Errorf("entry %d of the run history in the state ConfigMap is corrupt", i+1))
	}
	return out, err
}

// decodeRunEntry returns the zero value for a corrupt entry.
func decodeRunEntry(entry json.RawMessage) RunRecord {
	var run RunRecord
	if json.Unmarshal(entry, &run) != nil {
		return RunRecord{}
	}
	return run
}

func (r RunRecord) withTruncatedFields() RunRecord {
	for _, text := range []*string{
		&r.ID, &r.User, &r.Command, &r.Version, &r.Plan, &r.Summary, &r.Step, &r.Topology, &r.StatefulSetsDigest, &r.Reverts, &r.Before,
	} {
		*text = truncateBytes(*text, maxFieldBytes)
	}
	r.Reason = truncateBytes(r.Reason, maxReasonBytes)
	return r
}

// truncateBytes truncates text to at most limit bytes of valid UTF-8.
func truncateBytes(text string, limit int) string {
	text = strings.ToValidUTF8(text, "\ufffd")
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit-len("…")], "") + "…"
}
