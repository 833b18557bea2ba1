package stub

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Edit is what is to be written to one key of one configuration.
type Edit struct {
	Object, Key     string
	Before, After   string
	Existed, Exists bool // the key, before and after
	Annotation      Annotation
	State           State  // before
	Why             string // of the state; may be empty
	Notes           []string
	// Restart: CoreDNS does not look at its Corefile again, for want of plugin reload; its pods have to be restarted.
	Restart bool
	// Refusal is why the edit must not be made; nil: it may.
	Refusal error
}

// Annotation is one annotation of the ConfigMap, for a configuration in which nothing can be marked.
type Annotation struct{ Key, Before, After string } // empty values: it is not there

// Changes tells whether there is anything to write.
func (e Edit) Changes() bool {
	return e.Refusal == nil && (e.Existed != e.Exists || e.Before != e.After || e.Annotation.Before != e.Annotation.After)
}

// EditedError is an entry that another hand has changed.
type EditedError struct{ Where, Why string }

// Error says how to go on.
func (e *EditedError) Error() string {
	return fmt.Sprintf("%s: %s; pass --force to overwrite it", e.Where, e.Why)
}

// refuse keeps the first state that was found, and all refusals.
func (e *Edit) refuse(state State, err error) {
	if e.Refusal == nil {
		e.State, e.Why = state, err.Error()
		e.Refusal = err
		return
	}
	e.Refusal = errors.Join(e.Refusal, err)
}

// without is the text with the entry taken out, where that may be done. What answers for the names otherwise may be an
// entry that lost its marks.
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

// anyway is the state for whoever takes the entry out: it does not matter what it was for.
func (e *Edit) anyway() {
	if e.State == Outdated {
		e.State, e.Why = Present, ""
	}
}

// Part is the entry in the DNS of one cluster, and what would become of it.
type Part struct {
	Cluster string
	Flavour Flavour
	Edit    Edit
	Silent  error // the cluster gave no answer, so that nothing else is known
}

// Changes tells whether something would be written.
func (p Part) Changes() bool { return p.Silent == nil && p.Edit.Changes() }

// ByAddOn tells whether an add-on or an operator writes the configuration itself, and would undo what anybody else writes there, or
// whether it is not in the cluster.
func (p Part) ByAddOn() bool { return p.Flavour.IsPrinted() && p.Changes() }

// Refused tells whether the entry may not be written or taken out, whoever does it.
func (p Part) Refused() bool { return p.Silent == nil && p.Edit.Refusal != nil }

// Unsettled tells whether the entry does not stand as it should.
func (p Part) Unsettled() bool { return p.Silent == nil && p.Edit.State != Present }

// Verdict is whether the entries of several clusters may be written together.
type Verdict string

// The verdicts, the most telling one first.
const (
	AddOnWrites Verdict = "add-on writes" // one of them would be undone by an add-on
	Refused     Verdict = "refused"       // one of them may not be written
	Writable    Verdict = "writable"
	Settled     Verdict = "settled" // nothing is to be written
)

// Judge tells whether the entries may be written together.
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
