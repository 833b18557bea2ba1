package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// ReplicaEffect is what a step does to replicas.
type ReplicaEffect string

// The effects. The empty value means none.
const (
	EffectChecks            ReplicaEffect = "looks"    // checks replicas without changing them
	EffectAdds              ReplicaEffect = "adds"     // starts replicas
	EffectRestarts          ReplicaEffect = "restarts" // takes replicas down temporarily
	EffectStops             ReplicaEffect = "ends"     // stops replicas, which stay stopped
	EffectChangesMembership ReplicaEffect = "regroups" // changes database membership without starting or stopping pods
)

// Traits are the properties of a step kind. Code checks traits instead of comparing kinds, so a new kind needs only one row in
// step_kinds.go and one step handler in planner/rollout.
type Traits struct {
	Kind    Kind
	Hook    string // which hook, for KindHook
	matches func(Payload) bool
	// requirements lists what the payload must contain.
	requirements []payloadRequirement

	Replicas ReplicaEffect
	// RestartsTogether is set for the update of a batch.
	RestartsTogether bool
	// ChangesMemberCount is set if the number of members changes, so that the step reports the fault tolerance afterwards.
	ChangesMemberCount bool
	// Removes is set if the target replicas are removed permanently, so that nothing waits for them.
	Removes bool
	// PreparesRemoval is set if a later step removes the target replica, whose removal can still be cancelled after this one.
	PreparesRemoval bool
	// IsAuxiliary is set if the step only supports steps that change replicas, and is dropped without them.
	IsAuxiliary bool
	// TestsInPod is set if the step tests the user's image, scripts or repository, which the simulator cannot.
	TestsInPod bool
	// ManagesDatabase is set if the step manages the database's settings, replication, data version or alarms.
	ManagesDatabase bool
	// IsHealthCheck is set for a database health check.
	IsHealthCheck bool
	// Soaks is set if the step only waits for its duration.
	Soaks bool
	// IsPlannedOutage is set if the step takes replicas down on purpose, and requires a fully healthy deployment.
	IsPlannedOutage bool
	// UsesLatestTemplate is set if the disrupted replicas restart with the latest template.
	UsesLatestTemplate bool
	// KeepsTemplate is set if they restart with their current template.
	KeepsTemplate bool
	// Reroutes is set if the disrupted replicas keep running, but may lose their connections to other clusters.
	Reroutes bool
	// SwitchesMode is set if the step moves a replica to the topology's network mode.
	SwitchesMode bool
	// UpdatesLoadBalancer is set if the step changes the settings of a Service that is in use.
	UpdatesLoadBalancer bool
	// deletesLoadBalancers is set if the step deletes Services, and then updates their record in the state ConfigMap.
	deletesLoadBalancers bool
	// HasNamedTargets is set if the user named the disrupted replicas. An unready one may be hung, so the step does not wait for it.
	HasNamedTargets bool
	// Completes is set if the step completes its command, even while a cluster is unreachable.
	Completes bool
	// RestoresReplicas is set if the step lets replicas return that were taken down on purpose.
	RestoresReplicas bool
	// LeavesReady is set if the target replicas are ready after the step.
	LeavesReady bool
	// Backup is set if rollout.requireBackup applies to the step.
	Backup bool
	// Initialises is set if the step initialises the database.
	Initialises bool
	// Erases is set if the step deletes data.
	Erases bool
	// Destroys is set if the step permanently deletes a StatefulSet or a volume.
	Destroys bool
	// DeletesObjects is set if the step deletes the objects in its payload.
	DeletesObjects bool
	// RetainsVolumes is set if the step moves PVs to retained PVCs, unless Payload.KeepPVCNames is set.
	RetainsVolumes bool
	// MovesVolumes is set if the step exchanges the volumes of stopped replicas.
	MovesVolumes bool
	// Resizes is set if the step resizes a volume or may recreate a StatefulSet, which needs RBAC mode resize.
	Resizes bool
	// Orphans is set if the step temporarily deletes a StatefulSet while its pods keep running.
	Orphans bool
	// First is set if the step runs before the lock is acquired, because the Lease needs a namespace.
	First bool
	// Overlay is set if the step applies overlay objects and records them in the inventory.
	Overlay bool
	// Everywhere is set if the step changes all clusters, even if it names only one.
	Everywhere bool
	// MovesLeader is set if the step transfers leadership, and does nothing else.
	MovesLeader bool
	// RBACMode is the `quorate rbac` mode that grants the permissions needed beyond those of an apply.
	RBACMode string

	// HistoryChange is the change that the step represents in the run history (see IntendedChanges). It is empty for supporting steps.
	HistoryChange regions.ChangeKind

	// Final is the reason why the step cannot be undone, if any.
	Final string
	// Undo is the command that undoes the step (plan_undo.go), if any.
	Undo string
	// settingChanges returns the database settings that the step changes. It may be nil.
	settingChanges func(*planState, Payload) []SettingChange
	// UnboundedWork names work of unknown duration in this step or the following ones.
	UnboundedWork string
	// InlineLabel is the step's label when a printed plan shows it on the line of the step that it belongs to.
	InlineLabel string
	// StopVerb is the verb for how the step stops replicas. It follows "3 to" in the summary line.
	StopVerb string
}

// Kinds lists all kinds.
func Kinds() []Kind {
	var out []Kind
	for _, t := range traitsTable {
		out = append(out, t.Kind)
	}
	return slices.Compact(out)
}

// AllTraits returns all rows of the traits table.
func AllTraits() []Traits { return slices.Clone(traitsTable[:]) }

// Traits returns the traits of the step's kind; for an unknown kind all are unset.
func (s Step) Traits() Traits {
	for i := range traitsTable {
		if t := &traitsTable[i]; t.Kind == s.Kind && (t.Hook == "" || t.Hook == s.Payload.Hook) && (t.matches == nil ||
			t.matches(s.Payload)) {
			return *t
		}
	}
	return Traits{}
}

// Disruptive reports whether the step takes a replica down.
func (s Step) Disruptive() bool { return len(s.Disrupts) > 0 }

// ChangesReplicas reports whether the step starts, restarts or removes replicas, or changes membership. A health check must follow it.
func (s Step) ChangesReplicas() bool {
	effect := s.Traits().Replicas
	return s.Disruptive() || effect == EffectAdds || effect == EffectRestarts || effect == EffectChangesMembership ||
		s.removesReadReplica()
}
