package safety

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// CheckResult is whether the survival goal is met.
type CheckResult string

// The results of a survival check.
const (
	GoalMet     CheckResult = "met"
	GoalNotMet  CheckResult = "not-met"
	GoalUnknown CheckResult = "unknown"
)

// SurvivalCheck is the verdict of `quorate status --check` and `quorate monitor`. docs/reference/states.md lists the reasons.
type SurvivalCheck struct {
	Result CheckResult `json:"result"`
	// Goal is the goal that applies now: survive.failure, or survive.whileUpdating while a run is changing replicas.
	Goal    regions.Failure `json:"goal"`
	Reason  string          `json:"reason,omitempty"` // a stable code; empty if the goal is met
	Message string          `json:"message"`
	// DatabaseChecked is false if the result is based only on pod readiness and the topology.
	DatabaseChecked bool `json:"database_checked"`
	// Conditional means that the result holds only if the replicas form one database, which the profile cannot verify.
	Conditional bool `json:"conditional,omitempty"`
	// ToleranceKnown is false if the observed fault tolerance is meaningless. Otherwise that is a lower bound.
	ToleranceKnown bool `json:"-"`
}

// RunKind is what the active run does, as far as that matters for the survival goal.
type RunKind int

// The kinds of runs.
const (
	NoRun RunKind = iota
	// RollingChange is a run that survive.whileUpdating limits.
	RollingChange
	Installation
	Drill
	// PlannedOutage stops or starts a whole region or the whole database.
	PlannedOutage
)

// SurvivalFacts is the evidence for a survival check.
type SurvivalFacts struct {
	Topology *regions.Topology
	Tolerance
	Replication []regions.ReplicationRule

	Initialised, WrongCluster, DatabaseIDConflict bool
	// Corrupt and NoSpace are the database's alarms.
	Corrupt, NoSpace bool
	// NotWritable is set if a replica reports that no leader accepts writes.
	NotWritable bool
	// WritableUnknown is set if no replica reports whether a leader accepts writes, and one that may know has failed to report.
	WritableUnknown bool
	// LosesCommits are the reasons why a failover could lose acknowledged commits.
	LosesCommits []string

	// Unreachable are the unreachable clusters. HasUnplannedOutage is set if one of them is not evacuated.
	Unreachable        []string
	HasUnplannedOutage bool
	// HasDownReplicas covers the replicas that are down or missing in reachable clusters that are not evacuated.
	HasDownReplicas, HasEvacuation bool

	Run        RunKind
	WaitingFor WaitReason

	// HasHealthCheck means that the profile has one.
	HasHealthCheck, HealthUnchecked, HealthCheckFailed bool

	// SeparateDatabases are the tombstoned clusters with a quorum of their own. UnqueriedTombstones may have one.
	SeparateDatabases, UnqueriedTombstones []string
	// TombstoneConflict is set if two groups of clusters have removed each other.
	TombstoneConflict bool
}

// checkRule is one reason why the survival goal is not met or cannot be determined.
type checkRule struct {
	applies         bool
	result          CheckResult
	reason, message string
}

// CheckSurvival determines whether the database meets its survival goal now. It does not excuse a deliberate outage, such as an evacuation
// or a drill.
func CheckSurvival(f SurvivalFacts) SurvivalCheck {
	out := SurvivalCheck{
		Result: GoalMet, Goal: f.currentGoal(), Message: "the database " + f.Observed.String(),
		Conditional: f.Topology.IsSurvivalConditional(), DatabaseChecked: f.Initialised && !f.HealthUnchecked && f.HasHealthCheck,
	}
	preconditions := f.tolerancePreconditions()
	applies := func(r checkRule) bool { return r.applies }
	out.ToleranceKnown = !slices.ContainsFunc(preconditions, applies) && f.Missing != evidence.Replication &&
		(!f.NotWritable || f.Quorum.Verdict == quorum.Lost)
	rules := slices.Concat(preconditions, f.toleranceRules(), f.evidenceRules())
	if at := slices.IndexFunc(rules, applies); at >= 0 {
		out.Result, out.Reason, out.Message = rules[at].result, rules[at].reason, rules[at].message
	}
	return out
}

// tolerancePreconditions lists the cases in which counting the ready replicas says nothing about the fault tolerance.
func (f SurvivalFacts) tolerancePreconditions() []checkRule {
	isSplit := f.Quorum.Verdict == quorum.SplitBrain || len(f.SeparateDatabases) > 0
	isInstalled := f.Initialised && f.Run != Installation
	hasNoModel := f.Topology.Spec.Survive.Model == regions.ModelNone
	return []checkRule{
		{isSplit, GoalNotMet, "split-brain", "separate databases each have a quorum"},
		{f.WrongCluster, GoalUnknown, "wrong-cluster", "a kubeconfig context points to a different cluster than the recorded one"},
		{!f.Initialised && len(f.Unreachable) > 0, GoalUnknown, "unreachable", f.describeUnreachable()},
		{!isInstalled, GoalNotMet, "not-installed", "the database is not installed, or is still being installed"},
		{f.Corrupt, GoalNotMet, "corrupt", "the database has raised a corruption alarm and rejects writes"},
		{f.DatabaseIDConflict, GoalUnknown, "database-id-conflict", "the state ConfigMaps record different database IDs"},
		{hasNoModel, GoalUnknown, "no-quorum-model", "the topology has no quorum model; set survive.model"},
	}
}

func (f SurvivalFacts) meetsGoal(t regions.FaultTolerance) bool {
	goal := f.currentGoal()
	return t.HasQuorum() && (goal == regions.FailureNone || t.Survives[goal])
}

const placementUnknown = "the database could not be queried for the placement of its ranges"

// toleranceRules compare the fault tolerance with the goal.
func (f SurvivalFacts) toleranceRules() []checkRule {
	isPlacementUnknown := slices.ContainsFunc(f.Replication, func(r regions.ReplicationRule) bool {
		return r.Placement != nil && r.Placement.Unknown
	})
	shortfall := "the database " + f.Optimistic.String()
	if f.Missing != "" {
		shortfall = "the database at best " + f.Optimistic.String()
	}
	if len(f.Unreachable) > 0 {
		shortfall += ", even if the replicas in the unreachable clusters are running"
	}
	return []checkRule{
		{f.Quorum.Verdict == quorum.Lost, GoalNotMet, "no-quorum", "the database has no quorum"},
		{f.NotWritable, GoalNotMet, "not-writable", "the database has no leader that accepts writes"},
		{f.NoSpace, GoalNotMet, "no-space", "the database has reached its storage quota and rejects writes"},
		{
			isPlacementUnknown && !f.HasDownReplicas && !f.HasEvacuation && !f.meetsGoal(f.Optimistic),
			GoalUnknown, "placement-unknown", placementUnknown,
		},
		{!f.meetsGoal(f.Optimistic), GoalNotMet, f.shortfallReason(), shortfall},
		{len(f.LosesCommits) > 0, GoalNotMet, "asynchronous-commits", strings.Join(f.LosesCommits, "; ")},
		{!f.meetsGoal(f.Observed) && (f.Missing == "" || f.HasUnplannedOutage), GoalUnknown, "unreachable", f.describeUnreachable()},
	}
}

// evidenceRules list the cases in which a sufficient fault tolerance rests on something that was not verified.
func (f SurvivalFacts) evidenceRules() []checkRule {
	allReady := !f.HasDownReplicas && !f.HasUnplannedOutage && !f.HasEvacuation
	return []checkRule{
		{f.Quorum.Verdict == quorum.Unknown, GoalUnknown, "quorum-unknown", "no replica confirms a quorum"},
		{f.Missing == evidence.Replication, GoalUnknown, "replication-unknown", "the query for the database's replication rules failed"},
		{f.Missing == evidence.Placement && f.currentGoal() == regions.FailureRegion, GoalUnknown, "placement-unknown", placementUnknown},
		// Pods can stay ready without a quorum.
		{
			f.HasHealthCheck && f.HealthUnchecked, GoalUnknown, "database-not-queried",
			"the database could not be queried; this needs the pods/exec permission and an approved profile",
		},
		{
			f.Confirmed != nil && !f.meetsGoal(*f.Confirmed), GoalUnknown, "database-not-queried",
			"the result depends on ready replicas that could not be queried; check that `kubectl exec` works in every cluster",
		},
		{
			len(f.UnqueriedTombstones) > 0, GoalUnknown, "tombstone-not-queried",
			"a split brain cannot be ruled out, because replicas in a tombstoned (removed) cluster could not be queried; " +
				"check that `kubectl exec` works in " + strings.Join(f.UnqueriedTombstones, ", "),
		},
		{
			f.TombstoneConflict && (f.Quorum.Verdict != quorum.Held || f.Confirmed != nil), GoalUnknown, "tombstone-not-queried",
			"a split brain cannot be ruled out, because two groups of clusters have removed each other, and not all replicas were queried",
		},
		// A replica that is down or restarting explains a failing health check, and the fault tolerance already counts that replica.
		{
			f.HealthCheckFailed && allReady && f.Run == NoRun,
			GoalUnknown, "health-check-failed", "all replicas are ready, but the database health check failed",
		},
		{f.WritableUnknown, GoalUnknown, "writable-unknown", "a diagnosis failed, and no replica confirms that writes succeed"},
	}
}

// shortfallReason distinguishes the deliberate outages, so that their alerts can be silenced. An unreachable cluster that is not evacuated
// is never part of one, and may have taken the quorum with it.
func (f SurvivalFacts) shortfallReason() string {
	switch {
	case f.HasUnplannedOutage:
	case f.Run == Drill:
		return "drill"
	case f.HasEvacuation && !f.HasDownReplicas:
		return "evacuated"
	}
	return "low-fault-tolerance"
}

func (f SurvivalFacts) describeUnreachable() string {
	return "the replicas in " + strings.Join(f.Unreachable, ", ") + " cannot be observed"
}

// currentGoal does not relax the goal for a run that is waiting, which can take days.
func (f SurvivalFacts) currentGoal() regions.Failure {
	goal := f.Topology.Spec.Survive.Failure
	if f.Run == RollingChange && !f.HasEvacuation && f.WaitingFor == "" {
		goal = f.Topology.Spec.Survive.WhileUpdating
	}
	return cmp.Or(goal, regions.FailureNone)
}

// WaitReason is why an active run may not take down the next replica.
type WaitReason string

// The reasons for waiting that the clusters show.
const (
	WaitResume   WaitReason = "paused"
	WaitApproval WaitReason = "approval"
	WaitWindow   WaitReason = "window"
)

// InferWaitReason mirrors the guard's checks (planner/rollout/guard_approval.go), because a run does not record what it is waiting for.
// It does record its current step, whose ID starts with the name of the step's cluster, if there is one.
func InferWaitReason(t *regions.Topology, states []regions.ClusterState, r regions.KnownRun, now time.Time) WaitReason {
	cluster, _, _ := strings.Cut(r.Step, "/")
	region := t.RegionOf(cluster)
	switch {
	case regions.ActivePause(states) != nil:
		return WaitResume
	case r.Reverts != "" || region == "":
		return ""
	case slices.Contains(t.Spec.Rollout.Approve, region) && !regions.IsRegionApproved(states, region, r.ID):
		return WaitApproval
	case !t.Spec.Rollout.NextWindowStart(now).IsZero():
		return WaitWindow
	}
	return ""
}
