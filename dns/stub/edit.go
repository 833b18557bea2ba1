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

// Changes reports whether the edit is allowed and changes anything.
func (e Edit) Changes() bool {
	return e.Refusal == nil && (e.Existed != e.Exists || e.Before != e.After || e.Annotation.Before != e.Annotation.After)
}

// EditedError reports an entry that was modified outside quorate.
type EditedError struct{ Where, Why string }

// Error returns the modification and how to override it.
func (e *EditedError) Error() string {
	return fmt.Sprintf("%s: %s; pass --force to overwrite it", e.Where, e.Why)
}

// refuse collects refusals and keeps the state of the first.
func (e *Edit) refuse(state State, err error) {
	if e.Refusal == nil {
		e.State, e.Why = state, err.Error()
		e.Refusal = err
		return
	}
	e.Refusal = errors.Join(e.Refusal, err)
}

// without removes the entry unless that is refused. If there is no entry, conflicts become notes, because they may be an entry that lost
// its markers.
func (e *Edit) without(c *corefile, own *fragment, others error) string {
	e.anyway()
	if own == nil && others != nil {
		e.Notes = append(e.Notes, strings.Split(others.Error(), "\n")...)
	}
	if own == nil || e.Refusal != nil {
		return c.data
	}
	return c.remove(own)
}

// anyway is used for removal, where the entry's content does not matter.
func (e *Edit) anyway() {
	if e.State == Outdated {
		e.State, e.Why = Present, ""
	}
}

// Part is the planned edit for one cluster.
type Part struct {
	Cluster string
	Flavour Flavour
	Edit    Edit
	Silent  error // set if the cluster is unreachable, in which case Edit is unknown
}

// Changes reports whether anything would be written.
func (p Part) Changes() bool { return p.Silent == nil && p.Edit.Changes() }

// ByAddOn reports whether there is a change that quorate cannot write, because an add-on or operator would revert it or the configuration
// is outside the cluster.
func (p Part) ByAddOn() bool { return p.Flavour.IsPrinted() && p.Changes() }

// Refused reports whether the edit is refused.
func (p Part) Refused() bool { return p.Silent == nil && p.Edit.Refusal != nil }

// Unsettled reports whether the cluster is reachable and its entry's state is not Present.
func (p Part) Unsettled() bool { return p.Silent == nil && p.Edit.State != Present }

// Verdict says whether the edits of several clusters can be written together.
type Verdict string

// The verdicts, in order of precedence.
const (
	AddOnWrites Verdict = "add-on writes" // an edit must be applied manually
	Refused     Verdict = "refused"       // an edit is refused
	Writable    Verdict = "writable"
	Settled     Verdict = "settled" // there is nothing to write
)

// Judge returns the verdict for the edits of all clusters.
func Judge(parts []Part) Verdict {
	switch {
	case slices.ContainsFunc(parts, Part.ByAddOn):
		return AddOnWrites
	case slices.ContainsFunc(parts, Part.Refused):
		return Refused
	case slices.ContainsFunc(parts, Part.Changes):
		return Writable
	}
	return Settled
}
