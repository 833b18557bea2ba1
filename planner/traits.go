package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// Effect is what a step does to replicas.
type Effect string

// The effects; empty: none.
const (
	Looks    Effect = "looks"    // checks them, and changes none
	Adds     Effect = "adds"     // starts some
	Restarts Effect = "restarts" // takes some down that come back
	Ends     Effect = "ends"     // ends some that stay away
	Regroups Effect = "regroups" // changes which of them are members of the database, and starts or ends none
)

// Traits are what is true of every step of a kind. Code that needs to know something about a step asks for its traits instead
// of comparing kinds, so a new kind is one row in kinds.go and one in planner/rollout/steps.go.
type Traits struct {
	Kind Kind
	Hook string // which hook, for KindHook
	only func(Payload) bool
	// needs lists what the payload must contain.
	needs []need

	Replicas Effect
	// Counts: the number of members changes, so the step says what may fail after it.
	Counts bool
	// Removes: the replicas that it names leave for good, and nothing waits for them.
	Removes bool
	// Serves: the step only supports others that change replicas, and is pointless without them.
	Serves bool
	// Gate: it checks the database's own health.
	Gate bool
	// Soaks: it only waits for its duration.
	Soaks bool
	// Calm: it takes replicas away on purpose, and begins only while all is well.
	Calm bool
	// Renews: the replicas that it takes down come back with the newest template.
	Renews bool
	// AsTheyWere: they come back with the template that they had, whatever the newest one is.
	AsTheyWere bool
	// Named: a person named the replicas that it takes down. One that is not ready may hang, and is not waited for.
	Named bool
	// Completes: after it, everything is done that the command was given for, even if a cluster is silent.
	Completes bool
	// BringsBack: after it, replicas that were taken away on purpose come back.
	BringsBack bool
	// Whole: after it, the replicas that it names are up again.
	Whole bool
	// Backup: it may run only with the backup that rollout.requireBackup asks for.
	Backup bool
	// Initialises: it initialises the database.
	Initialises bool
	// Erases: it deletes data.
	Erases bool
	// Destroys: it deletes a StatefulSet or a volume for good.
	Destroys bool
	// DeletesObjects: it deletes the objects that its payload names.
	DeletesObjects bool
	// KeepsDisks: it gives volumes other claims, unless its payload says LeaveClaims.
	KeepsDisks bool
	// Resizes: it changes the size of a volume, or may delete a StatefulSet around its pods: that takes the rights of mode resize.
	Resizes bool
	// Orphans: its StatefulSet may be gone for a while, and its pods run on.
	Orphans bool
	// First: it runs before the run has its lock, since the lock needs a namespace.
	First bool
	// Overlay: it applies objects of the overlay, and records which.
	Overlay bool
	// Everywhere: it changes all clusters, although it names only one.
	Everywhere bool
	// Rights is the mode of `quorate rbac` that grants the rights it needs beyond those of an apply.
	Rights string

	// News is what a run with such a step sets out to change (WhatChanges); empty: the step only serves that.
	News regions.ChangeKind

	// Final says why it cannot be undone. It is empty if it can, or if there is nothing to undo.
	Final string
	// Undo is the command that takes it back (undo.go). It is empty if there is nothing to undo.
	Undo string
	// settings returns what it changes in the database itself; nil: nothing.
	settings func(*picture, Payload) []SettingChange
	// Open says what keeps it, or the steps after it, busy for a time that nobody knows.
	Open string
	// Beside is its name in the line of the step that it belongs to, when a plan is shown.
	Beside string
	// End is the verb for how it ends replicas; it follows "3 to" in a sentence.
	End string
}

// Kinds lists all kinds.
func Kinds() []Kind {
	var out []Kind
	for _, t := range kinds {
		out = append(out, t.Kind)
	}
	return slices.Compact(out)
}

// AllTraits returns all rows of the table.
func AllTraits() []Traits { return slices.Clone(kinds[:]) }

// Traits returns the traits of the step's kind; for an unknown kind all are unset.
func (s Step) Traits() Traits {
	for i := range kinds {
		if t := &kinds[i]; t.Kind == s.Kind && (t.Hook == "" || t.Hook == s.Payload.Hook) && (t.only == nil || t.only(s.Payload)) {
			return *t
		}
	}
	return Traits{}
}

// Disruptive reports whether the step takes a replica down.
func (s Step) Disruptive() bool { return len(s.Disrupts) > 0 }

// ChangesReplicas reports whether the step starts replicas, takes some down that come back, or changes who is a member. The database has
// to be checked after it.
func (s Step) ChangesReplicas() bool {
	effect := s.Traits().Replicas
	return s.Disruptive() || effect == Adds || effect == Restarts || effect == Regroups
}
