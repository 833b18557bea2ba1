package fleet

import (
	"context"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Deprecated: Use [RunTiming].
type Course = RunTiming

// Deprecated: Use [Simulator].
type Fleet = Simulator

// Deprecated: Use [Simulator.RunSetup].
func (f *Simulator) Bring(ctx context.Context, in planner.Input, plan *planner.Plan) error {
	return f.RunSetup(ctx, in, plan)
}

// Deprecated: Use [Simulator.Violations].
func (f *Simulator) Broken() []string { return f.Violations() }

// Deprecated: Use [Simulator.MeasureRun].
func (f *Simulator) Course(ctx context.Context, in planner.Input, plan *planner.Plan) (RunTiming, error) {
	return f.MeasureRun(ctx, in, plan)
}

// Deprecated: Use [Simulator.RunWithFailure].
func (f *Simulator) Lose(ctx context.Context, in planner.Input, plan *planner.Plan, t FailureScenario,
	emit func(rollout.Event),
) (ScenarioOutcome, error) {
	return f.RunWithFailure(ctx, in, plan, t, emit)
}

// Deprecated: Use [InputBeforePlan].
func Former(saved *planner.SavedPlan, in planner.Input) (planner.Input, bool) {
	return InputBeforePlan(saved, in)
}

// Deprecated: Use [Failure].
type Loss = Failure

// Deprecated: Use [ParseFailure].
func LossNamed(t *regions.Topology, name string) (Failure, error) { return ParseFailure(t, name) }

// Deprecated: Use [PossibleFailures].
func Losses(t *regions.Topology) []Failure { return PossibleFailures(t) }

// Deprecated: Use [ScenarioOutcome].
type Outcome = ScenarioOutcome

// Deprecated: Use [ScenarioOutcome.CompareSeverity].
func (o ScenarioOutcome) Worse(other ScenarioOutcome) int { return o.CompareSeverity(other) }

// Deprecated: Use [FailureDomain].
type Part = FailureDomain

// Deprecated: Use [DomainNode].
const PartNode = DomainNode

// Deprecated: Use [DomainRegion].
const PartRegion = DomainRegion

// Deprecated: Use [DomainReplica].
const PartReplica = DomainReplica

// Deprecated: Use [DomainRunner].
const PartRunner = DomainRunner

// Deprecated: Use [DomainZone].
const PartZone = DomainZone

// Deprecated: Use [TopologyUnion].
func Spanning(before, after *regions.Topology) *regions.Topology { return TopologyUnion(before, after) }

// Deprecated: Use [FailureScenario].
type Trial = FailureScenario

// Deprecated: Use [ClusterUIDs].
func UIDs(saved *planner.SavedPlan) map[string]string { return ClusterUIDs(saved) }
