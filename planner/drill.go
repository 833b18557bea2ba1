package planner

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// Fault is the failure that a drill injects.
type Fault string

// The faults. No pod is deleted with a grace period of 0, which could leave two pods with the same name running.
const (
	// FaultRestart terminates the replicas; their controllers restart them immediately.
	FaultRestart Fault = "restart"
	// FaultStop terminates the replicas and keeps them stopped.
	FaultStop Fault = "stop"
	// FaultIsolate partitions running replicas from the replicas in other regions.
	FaultIsolate Fault = "isolate"
	// FaultDNS blocks traffic from running replicas to all DNS servers.
	FaultDNS Fault = "no-names"
	// FaultAPI blocks traffic from running replicas to their cluster's API server.
	FaultAPI Fault = "no-api"
	// FaultFullRestart terminates all replicas, and lets them restart once the last one has terminated.
	FaultFullRestart Fault = "full-restart"
)

// Faults lists all faults.
func Faults() []Fault {
	return []Fault{FaultRestart, FaultStop, FaultIsolate, FaultDNS, FaultAPI, FaultFullRestart}
}

// IsNetworkPartition reports whether the fault only blocks traffic and leaves the replicas running.
func (f Fault) IsNetworkPartition() bool { return f == FaultIsolate || f == FaultDNS || f == FaultAPI }

// Drill describes the failure to inject, and its timing.
type Drill struct {
	What     string // the target, for messages, such as "region eu"
	Fault    Fault
	Replicas []regions.ReplicaID
	Before   time.Duration // how long to observe before the fault
	Duration time.Duration // how long the fault lasts; unused for FaultRestart and FaultFullRestart
	After    time.Duration // how long to observe after the fault has ended
	// Evacuates is a region to evacuate gracefully and restore, instead of injecting a fault.
	Evacuates string
	// Unavailable is set if the user accepts a loss of quorum.
	Unavailable bool
	// Openings has, by cluster, the NetworkPolicies that would allow traffic despite a network partition.
	Openings map[string]AllowingPolicies
	// RecoveryTime is the recovery time objective. A full restart waits at least this long for the replicas.
	RecoveryTime time.Duration
	// SkipBackupCheck allows a full restart without a recent backup, unless rollout.requireBackup is set.
	SkipBackupCheck bool
}

// KeepsReplicasDown reports whether the database must run without the target replicas for a while.
func (r Drill) KeepsReplicasDown() bool {
	return r.Evacuates != "" || r.Fault == FaultStop || r.Fault == FaultIsolate
}

// BuildDrill builds the plan that injects a failure and then recovers from it. It is refused unless the deployment is fully healthy.
func BuildDrill(in Input, drill Drill) *Plan {
	return runPlanningPasses(newPlanState(in), drill, []planningPass{
		ensureMemberListsFirst, checkPlannedOutage, drill.refuseIfIneffective,
		func(ps *planState, b *planBuilder) {
			if len(b.plan.Refusals) == 0 {
				drill.addSteps(ps, b)
			}
		},
	})
}

func (r Drill) addSteps(ps *planState, b *planBuilder) {
	addHealthCheck(ps, b, "")
	addSoak(b, "before", r.Before)
	if r.Evacuates != "" {
		r.addFailoverSteps(ps, b)
		return
	}
	if r.Fault == FaultFullRestart {
		r.addFullRestartSteps(ps, b)
		return
	}
	fault := Step{
		ID: "fault", Kind: KindFault, Summary: "Take down " + r.What, Disrupts: r.Replicas,
		Why:     "injected failure; it ends automatically if quorate exits",
		Payload: Payload{Fault: r.Fault, Targets: r.Replicas, AcceptsOutage: r.Unavailable},
	}
	if r.Fault.IsNetworkPartition() {
		fault.Summary = r.networkPartitionSummary()
	}
	if r.Fault == FaultStop || r.Fault == FaultIsolate {
		noteLocalClients(ps, b, r.Replicas)
	}
	if r.Fault != FaultRestart {
		fault.Summary += " for " + r.Duration.String()
		fault.Payload.Duration = r.Duration.String()
	}
	b.chainDisruption(b.withFaultTolerance(fault))
	b.chainStep(Step{
		ID: "heal", Kind: KindHeal, Summary: "Restore " + r.What,
		Payload: Payload{Targets: r.Replicas, Condition: ConditionReady},
	})
	addHealthCheck(ps, b, "heal")
	addSoak(b, "after", r.After)
}

// failoverHealthTimeout is how long the remaining replicas have to become healthy before the region is restored.
const failoverHealthTimeout = 2 * time.Minute

// evacuationExpiryMargin exceeds the time that a region's replicas need to recover.
const evacuationExpiryMargin = time.Hour

// addFailoverSteps evacuates a region and restores it. If quorate crashes in between, the evacuation expires, and the region's replicas
// then count as missing.
func (r Drill) addFailoverSteps(ps *planState, b *planBuilder) {
	Evacuation{Region: r.Evacuates, Unavailable: r.Unavailable}.addSteps(ps, b, r.Duration+evacuationExpiryMargin)
	if last := &b.plan.Steps[len(b.plan.Steps)-1]; last.Traits().IsHealthCheck {
		last.Payload.Within = failoverHealthTimeout.String()
	}
	b.chainStep(Step{
		ID: "away/soak", Kind: KindSoak, Summary: "Check that all other replicas stay ready for " + r.Duration.String(),
		FaultTolerance: b.toleranceBetweenDisruptions(),
		Why:            "if another replica fails, region " + r.Evacuates + " is restored immediately",
		Payload:        Payload{Duration: r.Duration.String(), Condition: ConditionReady},
	})
	addFailbackSteps(ps, b, r.Evacuates, r.Replicas, func(*pool) int { return 0 }, (*pool).liveReplicas)
	addSoak(b, "after", r.After)
	awaitPlacementAfterRestore(ps, b)
}

// addFailbackSteps scales each pool of a region from one replica count to another. The pools start in parallel, because the database may
// need all of them.
func addFailbackSteps(ps *planState, b *planBuilder, region string, replicas []regions.ReplicaID, from, to func(*pool) int) {
	b.chainStep(markRestoredStep(region, replicas))
	before, started := b.chainDependencies(), []string{}
	for _, s := range ps.clustersInRegion(region) {
		for _, p := range s.pools {
			if from(p) < to(p) {
				started = append(started, b.addStep(p.parallelStartStep(from(p), to(p), "their PVCs were kept"), before...))
			}
		}
	}
	if len(started) > 0 {
		b.chainTail = started
	}
	b.chainStep(Step{
		ID: "returned", Kind: KindWait, Summary: "Wait for " + formatReplicaCount(len(replicas)) + " in region " + region +
			" to become ready",
		Payload: Payload{Targets: replicas, Condition: ConditionReady},
	})
	b.markRecovered(replicas...)
	addHealthCheck(ps, b, "restored")
}

// BuildFailback builds the plan that restores the given replicas of a region that an interrupted drill left evacuated. The plan is empty
// if the region is not evacuated.
func BuildFailback(in Input, region string, replicas []regions.ReplicaID) *Plan {
	in.Returns = append(slices.Clone(in.Returns), region)
	request := failbackRequest{region, replicas}
	return runPlanningPasses(newPlanState(in), request, []planningPass{ensureMemberListsFirst, func(ps *planState, b *planBuilder) {
		if !ps.isMarkedEvacuated(region) || len(b.plan.Refusals) > 0 {
			return
		}
		addFailbackSteps(ps, b, region, replicas, (*pool).liveReplicas, func(p *pool) int {
			return len(slices.DeleteFunc(slices.Clone(replicas), func(id regions.ReplicaID) bool {
				return id.Cluster != p.cluster.name || id.Pool != p.name
			}))
		})
	}})
}

// refuseIfIneffective has the refusals that depend on the kind of drill.
func (r Drill) refuseIfIneffective(ps *planState, b *planBuilder) {
	switch {
	case r.Fault == FaultFullRestart:
		r.refuseUnsafeFullRestart(ps, b)
	case r.Fault.IsNetworkPartition():
		r.refuseIneffectivePartition(ps, b)
	}
}
