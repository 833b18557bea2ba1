package stub

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Edit is a planned change to one key of a configuration.
type Edit struct {
	Object, Key     string
	Before, After   string
	Existed, Exists bool // whether the key exists before and after the edit
	Annotation      Annotation
	State           State  // before the edit
	Why             string // optional explanation of State
	Notes           []string
	// Restart is set if the CoreDNS pods must be restarted, because the reload plugin is not enabled.
	Restart bool
	// Refusal is why the edit must not be made, or nil.
	Refusal error
}

// Annotation is a change to the ConfigMap annotation that marks an entry in a format without comments.
type Annotation struct{ Key, Before, After string } // an empty value means absent

// HasChanges reports whether the edit is allowed and changes anything.
func (e Edit) HasChanges() bool {
	return e.Refusal == nil && (e.Existed != e.Exists || e.Before != e.After || e.Annotation.Before != e.Annotation.After)
}

// ExternalEditError reports an entry that was modified outside quorate.
type ExternalEditError struct{ Where, Why string }

// Error returns the modification and how to override it.
func (e *ExternalEditError) Error() string {
	return fmt.Sprintf("%s: %s; pass --force to overwrite it", e.Where, e.Why)
}

// addRefusal collects refusals and keeps the state of the first.
func (e *Edit) addRefusal(state State, err error) {
	if e.Refusal == nil {
		e.State, e.Why = state, err.Error()
		e.Refusal = err
		return
	}
	e.Refusal = errors.Join(e.Refusal, err)
}

// textWithoutEntry removes the entry unless that is refused. If there is no entry, conflicts become notes, because they may be an entry
// that lost its markers.
func (e *Edit) textWithoutEntry(c *corefile, own *managedFragment, conflicts error) string {
	e.treatOutdatedAsPresent()
	if own == nil && conflicts != nil {
		e.Notes = append(e.Notes, strings.Split(conflicts.Error(), "\n")...)
	}
	if own == nil || e.Refusal != nil {
		return c.data
	}
	return c.removeFragment(own)
}

// treatOutdatedAsPresent is used for removal, where the entry's content does not matter.
func (e *Edit) treatOutdatedAsPresent() {
	if e.State == Outdated {
		e.State, e.Why = Present, ""
	}
}

// ClusterEdit is the planned edit for one cluster.
type ClusterEdit struct {
	Cluster     string
	Flavour     Flavour
	Edit        Edit
	Unreachable error // set if the cluster is unreachable, in which case Edit is unknown
}

// HasChanges reports whether anything would be written.
func (p ClusterEdit) HasChanges() bool { return p.Unreachable == nil && p.Edit.HasChanges() }

// NeedsManualChange reports whether there is a change that quorate cannot write, because an add-on or operator would revert it or the
// configuration is outside the cluster.
func (p ClusterEdit) NeedsManualChange() bool { return p.Flavour.IsAppliedManually() && p.HasChanges() }

// IsRefused reports whether the edit is refused.
func (p ClusterEdit) IsRefused() bool { return p.Unreachable == nil && p.Edit.Refusal != nil }

// IsOutOfSync reports whether the cluster is reachable and its entry's state is not Present.
func (p ClusterEdit) IsOutOfSync() bool { return p.Unreachable == nil && p.Edit.State != Present }

// Verdict indicates whether the edits of several clusters can be written together.
type Verdict string

// The verdicts, in order of precedence.
const (
	VerdictManualChange Verdict = "add-on writes" // an edit must be applied manually
	VerdictRefused      Verdict = "refused"       // an edit is refused
	VerdictWritable     Verdict = "writable"
	VerdictUpToDate     Verdict = "settled" // there is nothing to write
)

// CombinedVerdict returns the verdict for the edits of all clusters.
func CombinedVerdict(edits []ClusterEdit) Verdict {
	switch {
	case slices.ContainsFunc(edits, ClusterEdit.NeedsManualChange):
		return VerdictManualChange
	case slices.ContainsFunc(edits, ClusterEdit.IsRefused):
		return VerdictRefused
	case slices.ContainsFunc(edits, ClusterEdit.HasChanges):
		return VerdictWritable
	}
	return VerdictUpToDate
}
