package view

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/quorum"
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
	// ToleranceKnown is false if the status's FaultTolerance is meaningless. Otherwise that is a lower bound.
	ToleranceKnown bool `json:"-"`
}

// checkRule is one reason why the survival goal is not met or cannot be determined.
type checkRule struct {
	applies         bool
	result          CheckResult
	reason, message string
}

// CheckSurvival determines whether the database meets its survival goal now. Unlike the state, it does not excuse a deliberate outage,
// such as an evacuation or a drill. Call it after all other fields are set.
func (s *Status) CheckSurvival() SurvivalCheck {
	f := s.collectFacts()
	out := SurvivalCheck{
		Result: GoalMet, Goal: s.currentGoal(f), Message: "the database " + s.FaultTolerance.String(), Conditional: s.Conditional,
		DatabaseChecked: f.Initialised && !s.HealthUnchecked && s.HasHealthCheck,
	}
	preconditions := s.tolerancePreconditions(f)
	applies := func(r checkRule) bool { return r.applies }
	out.ToleranceKnown = !slices.ContainsFunc(preconditions, applies)
	rules := append(preconditions, s.toleranceRules(f, out.Goal)...)
	if at := slices.IndexFunc(rules, applies); at >= 0 {
		out.Result, out.Reason, out.Message = rules[at].result, rules[at].reason, rules[at].message
	}
	return out
}

// tolerancePreconditions lists the cases in which counting the ready replicas says nothing about the fault tolerance.
func (s *Status) tolerancePreconditions(f condition.Facts) []checkRule {
	isSplit := f.Quorum.Verdict == quorum.SplitBrain || len(f.Tombstones.WithQuorum) > 0
	isInstalling := f.ActiveRun != nil && f.ActiveRun.Operation == condition.Installing
	hasNoModel := s.topology.Spec.Survive.Model == regions.ModelNone
	return []checkRule{
		{isSplit, GoalNotMet, "split-brain", "separate databases each have a quorum"},
		{f.ClusterMismatch != "", GoalUnknown, "wrong-cluster", "a kubeconfig context points to a different cluster than the recorded one"},
		{!f.Initialised && s.hasUnreachableCluster(), GoalUnknown, "unreachable", s.describeUnreachable()},
		{!f.Initialised || isInstalling, GoalNotMet, "not-installed", "the database is not installed, or is still being installed"},
		{f.Corrupt != nil, GoalNotMet, "corrupt", "the database has raised a corruption alarm and rejects writes"},
		{s.databaseIDConflict != nil, GoalUnknown, "database-id-conflict", "the state ConfigMaps record different database IDs"},
		{hasNoModel, GoalUnknown, "no-quorum-model", "the topology has no quorum model; set survive.model"},
	}
}

func (s *Status) toleranceRules(f condition.Facts, goal regions.Failure) []checkRule {
	meetsGoal := func(t regions.FaultTolerance) bool {
		return t.HasQuorum() && (goal == regions.FailureNone || t.Survives[goal])
	}
	isPlacementUnknown := slices.ContainsFunc(s.Replication, func(r regions.ReplicationRule) bool {
		return r.Placing != nil && r.Placing.Unknown
	})
	allReady := len(f.Down)+len(f.Missing)+len(f.Unreachable)+len(f.Evacuated) == 0
	shortfall := "the database " + s.optimisticTolerance.String()
	if s.hasUnreachableCluster() {
		shortfall += ", even if the replicas in the unreachable clusters are running"
	}
	return []checkRule{
		{f.Quorum.Verdict == quorum.Lost, GoalNotMet, "no-quorum", "the database has no quorum"},
		{f.NoSpace != nil, GoalNotMet, "no-space", "the database has reached its storage quota and rejects writes"},
		{
			isPlacementUnknown && len(f.Down)+len(f.Missing)+len(f.Evacuated) == 0 && !meetsGoal(s.optimisticTolerance),
			GoalUnknown, "placement-unknown", "the database could not be queried for the placement of its ranges",
		},
		{!meetsGoal(s.optimisticTolerance), GoalNotMet, shortfallReason(f), shortfall},
		{!meetsGoal(s.FaultTolerance), GoalUnknown, "unreachable", s.describeUnreachable()},
		{f.Quorum.Verdict == quorum.Unknown, GoalUnknown, "quorum-unknown", "no replica confirms a quorum"},
		// Pods can stay ready without a quorum.
		{
			s.HasHealthCheck && s.HealthUnchecked && !s.ReadinessOnly, GoalUnknown, "database-not-queried",
			"the database could not be queried; this needs the pods/exec permission and an approved profile",
		},
		{
			s.confirmedTolerance != nil && !meetsGoal(*s.confirmedTolerance) && !s.ReadinessOnly, GoalUnknown, "database-not-queried",
			"the result depends on ready replicas that could not be queried; check that `kubectl exec` works in every cluster",
		},
		{
			f.Tombstones.UnqueriedReplicas > 0, GoalUnknown, "tombstone-not-queried",
			"a split brain cannot be ruled out, because replicas in a tombstoned (removed) cluster could not be queried; " +
				"check that `kubectl exec` works in " + strings.Join(f.Tombstones.UnqueriedClusters, ", "),
		},
		{
			f.Tombstones.Conflict && (f.Quorum.Verdict != quorum.Held || s.confirmedTolerance != nil), GoalUnknown, "tombstone-not-queried",
			"a split brain cannot be ruled out, because two groups of clusters have removed each other, and not all replicas were queried",
		},
		// A replica that is down or restarting explains a failing health check, and the fault tolerance already counts that replica.
		{
			len(s.HealthProblems) > 0 && allReady && f.ActiveRun == nil,
			GoalUnknown, "health-check-failed", "all replicas are ready, but the database health check failed",
		},
	}
}

// shortfallReason distinguishes the deliberate outages, so that their alerts can be silenced. An unreachable cluster that is not evacuated
// is never part of one, and may have taken the quorum with it.
func shortfallReason(f condition.Facts) string {
	switch {
	case len(f.Unreachable) > 0:
	case f.ActiveRun != nil && f.ActiveRun.Operation == condition.RunningDrill:
		return "drill"
	case len(f.Evacuated) > 0 && len(f.Down)+len(f.Missing) == 0:
		return "evacuated"
	}
	return "low-fault-tolerance"
}

func (s *Status) describeUnreachable() string {
	return "the replicas in " + strings.Join(s.unreachableClusterNames(), ", ") + " cannot be observed"
}

// currentGoal does not relax the goal for a run that is waiting, which can take days, or for a run that survive.whileUpdating does not
// limit.
func (s *Status) currentGoal(f condition.Facts) regions.Failure {
	unlimited := []condition.Operation{
		condition.Installing, condition.Evacuating, condition.RestoringRegion, condition.RunningDrill, condition.Uninstalling,
		condition.RestoringData,
	}
	goal := s.SurvivalGoal
	if run := f.ActiveRun; run != nil && !slices.Contains(unlimited, run.Operation) && len(f.Evacuated) == 0 &&
		s.runActivity(f).WaitingFor == "" {
		goal = s.WhileUpdating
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

// RunActivity describes the active run, or reports an unfinished one.
type RunActivity struct {
	Active bool
	// Unfinished means that no run is active, and that the last one left a change half done.
	Unfinished bool
	WaitingFor WaitReason // empty if no run is active, or it is not waiting
	// Started and LastProgress are zero unless the active run is recorded.
	Started, LastProgress time.Time
}

// RunActivity returns what the clusters show about the current run.
func (s *Status) RunActivity() RunActivity { return s.runActivity(s.collectFacts()) }

func (s *Status) runActivity(f condition.Facts) RunActivity {
	if f.ActiveRun == nil {
		return RunActivity{Unfinished: f.IncompleteRun != nil || f.UnfinishedRestore != nil}
	}
	out := RunActivity{Active: true}
	recorded := s.recordedRuns()
	if at := slices.IndexFunc(recorded, s.isRunActive); at >= 0 {
		out.Started, out.LastProgress, out.WaitingFor = recorded[at].Started, recorded[at].Told, s.inferWaitReason(recorded[at])
	}
	return out
}

// inferWaitReason mirrors the guard's checks (planner/rollout/guard_approval.go), because a run does not record what it is waiting for.
// It does record its current step, whose ID starts with the name of the step's cluster, if there is one.
func (s *Status) inferWaitReason(r regions.KnownRun) WaitReason {
	rollout := s.topology.Spec.Rollout
	cluster, _, _ := strings.Cut(r.Step, "/")
	region := s.topology.RegionOf(cluster)
	switch {
	case s.Pause != nil:
		return WaitResume
	case r.TakesBack != "" || region == "":
		return ""
	case slices.Contains(rollout.Approve, region) && !regions.IsRegionApproved(s.states, region, r.ID):
		return WaitApproval
	case !rollout.NextWindowStart(s.Time).IsZero():
		return WaitWindow
	}
	return ""
}

// Classify returns the most important state and its severity.
func (s *Status) Classify() (condition.Code, condition.Severity) {
	return condition.Classify(s.collectFacts())
}

// describe returns "" if the check was not requested.
func (c *SurvivalCheck) describe() string {
	if c == nil {
		return ""
	}
	text := map[CheckResult]string{GoalMet: "goal met", GoalNotMet: "goal not met", GoalUnknown: "unknown"}[c.Result]
	if c.Reason != "" {
		return text + " (" + c.Reason + ")"
	}
	if !c.DatabaseChecked {
		text += ", based on pod readiness"
	}
	return text
}
