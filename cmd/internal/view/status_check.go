package view

import (
	"slices"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/safety"
)

// CheckSurvival passes the status to [safety.CheckSurvival]. Call it after all other fields are set.
func (s *Status) CheckSurvival() safety.SurvivalCheck {
	f := s.collectFacts()
	losesCommits := lists.Filter(s.Warnings, func(w diagnosis.Finding) bool { return w.LosesCommits })
	return safety.CheckSurvival(safety.SurvivalFacts{
		Topology: s.topology, Tolerance: s.tolerance, Replication: s.Replication,
		Initialised: f.Initialised, WrongCluster: f.ClusterMismatch != "", DatabaseIDConflict: s.databaseIDConflict != nil,
		Corrupt: f.Corrupt != nil, NoSpace: f.NoSpace != nil, NotWritable: f.NotWritable != nil,
		Unreachable: s.unreachableClusterNames(), HasUnplannedOutage: len(f.Unreachable) > 0,
		HasDownReplicas: len(f.Down)+len(f.Missing) > 0, HasEvacuation: len(f.Evacuated) > 0,
		Run: runKindOf(f.ActiveRun), WaitingFor: s.runActivity(f).WaitingFor,
		HasHealthCheck: s.HasHealthCheck, HealthUnchecked: s.HealthUnchecked, HealthCheckFailed: len(s.HealthProblems) > 0,
		LosesCommits:      lists.Map(losesCommits, diagnosis.Finding.Summary),
		SeparateDatabases: f.Tombstones.WithQuorum, UnqueriedTombstones: f.Tombstones.UnqueriedClusters,
		TombstoneConflict: f.Tombstones.Conflict,
		WritableUnknown:   s.Writable == nil && slices.ContainsFunc(s.Warnings, diagnosis.Finding.IsFailure),
	})
}

func runKindOf(run *condition.RunProgress) safety.RunKind {
	if run == nil {
		return safety.NoRun
	}
	switch run.Operation {
	case condition.Installing:
		return safety.Installation
	case condition.RunningDrill:
		return safety.Drill
	case condition.Evacuating, condition.RestoringRegion, condition.Uninstalling, condition.RestoringData:
		return safety.PlannedOutage
	default:
		return safety.RollingChange
	}
}

// RunActivity describes the active run, or reports an unfinished one.
type RunActivity struct {
	Active bool
	// Unfinished means that no run is active, and that the last one left a change half done.
	Unfinished bool
	WaitingFor safety.WaitReason // empty if no run is active, or it is not waiting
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
		out.Started, out.LastProgress = recorded[at].Started, recorded[at].Updated
		out.WaitingFor = safety.InferWaitReason(s.topology, s.states, recorded[at], s.Time)
	}
	return out
}

// Classify returns the most important state and its severity.
func (s *Status) Classify() (condition.Code, condition.Severity) {
	return condition.Classify(s.collectFacts())
}

// Outage returns the state in which the database does not serve, or is not known to. It is "" otherwise.
func (s *Status) Outage() condition.Code { return condition.Outage(s.collectFacts()) }

// describeSurvivalCheck returns "" if the check was not requested.
func describeSurvivalCheck(c *safety.SurvivalCheck) string {
	if c == nil {
		return ""
	}
	text := map[safety.CheckResult]string{
		safety.GoalMet: "goal met", safety.GoalNotMet: "goal not met", safety.GoalUnknown: "unknown",
	}[c.Result]
	if c.Reason != "" {
		return text + " (" + c.Reason + ")"
	}
	if !c.DatabaseChecked {
		text += ", based on pod readiness"
	}
	return text
}
