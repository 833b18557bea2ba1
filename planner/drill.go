package planner

import (
	"fmt"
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
	// FaultNames blocks traffic from running replicas to all DNS servers.
	FaultNames Fault = "no-names"
	// FaultAPI blocks traffic from running replicas to their cluster's API server.
	FaultAPI Fault = "no-api"
)

// Faults lists all faults.
func Faults() []Fault { return []Fault{FaultRestart, FaultStop, FaultIsolate, FaultNames, FaultAPI} }

// Cuts reports whether the fault only blocks traffic and leaves the replicas running.
func (f Fault) Cuts() bool { return f == FaultIsolate || f == FaultNames || f == FaultAPI }

// Drill describes the failure to inject, and its timing.
type Drill struct {
	What     string // the target, for messages, such as "region eu"
	Fault    Fault
	Replicas []regions.ReplicaID
	Before   time.Duration // how long to observe before the fault
	Hold     time.Duration // how long the fault lasts; unused for FaultRestart
	After    time.Duration // how long to observe after the fault has ended
	// Evacuates is a region to evacuate gracefully and restore, instead of injecting a fault.
	Evacuates string
	// Unavailable is set if the user accepts a loss of quorum.
	Unavailable bool
	// Openings has, by cluster, the NetworkPolicies that would allow traffic despite a network partition.
	Openings map[string]Opening
}

// TakesAway reports whether the database must run without the target replicas for a while.
func (r Drill) TakesAway() bool {
	return r.Evacuates != "" || r.Fault == FaultStop || r.Fault == FaultIsolate
}

// BuildDrill builds the plan that injects a failure and then recovers from it. It is refused unless the deployment is fully healthy.
func BuildDrill(in Input, drill Drill) *Plan {
	return write(newPicture(in), []operation{listClusters, refuseWrongClusters, listsFirst, drill.refuse, func(pic *picture, d *draft) {
		if len(d.plan.Refusals) == 0 {
			drill.steps(pic, d)
		}
	}})
}

func (r Drill) steps(pic *picture, d *draft) {
	checkHealth(pic, d, "")
	soak(d, "before", r.Before)
	if r.Evacuates != "" {
		r.failover(pic, d)
		return
	}
	fault := Step{
		ID: "fault", Kind: KindFault, Summary: "Take down " + r.What, Disrupts: r.Replicas,
		Why:     "injected failure; it ends automatically if quorate exits",
		Payload: Payload{Fault: r.Fault, Targets: r.Replicas},
	}
	if r.Fault.Cuts() {
		fault.Summary = r.cutting()
	}
	if r.Fault != FaultRestart {
		fault.Summary += " for " + r.Hold.String()
		fault.Payload.Duration = r.Hold.String()
	}
	d.takeDown(d.exposed(fault))
	d.link(Step{
		ID: "heal", Kind: KindHeal, Summary: "Restore " + r.What,
		Payload: Payload{Targets: r.Replicas, Condition: ConditionReady},
	})
	checkHealth(pic, d, "heal")
	soak(d, "after", r.After)
}

// settledWithin is how long the remaining replicas have to become healthy before the region is restored.
const settledWithin = 2 * time.Minute

// returnTime exceeds the time that a region's replicas need to recover.
const returnTime = time.Hour

// failover evacuates a region and restores it. If quorate crashes in between, the evacuation expires, and the region's replicas then
// count as missing.
func (r Drill) failover(pic *picture, d *draft) {
	Evacuation{Region: r.Evacuates}.steps(pic, d, r.Hold+returnTime)
	if last := &d.plan.Steps[len(d.plan.Steps)-1]; last.Traits().Gate {
		last.Payload.Within = settledWithin.String()
	}
	d.link(Step{
		ID: "away/soak", Kind: KindSoak, Summary: "Check that all other replicas stay ready for " + r.Hold.String(),
		Exposure: d.exposureBetween(),
		Why:      "if another replica fails, region " + r.Evacuates + " is restored immediately",
		Payload:  Payload{Duration: r.Hold.String(), Condition: ConditionReady},
	})
	failback(pic, d, r.Evacuates, r.Replicas, func(*pool) int { return 0 }, (*pool).replicas)
	soak(d, "after", r.After)
}

// failback scales each pool of a region from one replica count to another. The pools start in parallel, because the database may need all
// of them.
func failback(pic *picture, d *draft, region string, replicas []regions.ReplicaID, from, to func(*pool) int) {
	d.link(readmission(region, replicas))
	before, started := d.before(), []string{}
	for _, s := range pic.in(region) {
		for _, p := range s.pools {
			if from(p) < to(p) {
				started = append(started, d.add(p.parallelStartStep(from(p), to(p), "their PVCs were kept"), before...))
			}
		}
	}
	if len(started) > 0 {
		d.last = started
	}
	d.link(Step{
		ID: "returned", Kind: KindWait, Summary: "Wait for " + replicaCount(len(replicas)) + " in region " + region + " to become ready",
		Payload: Payload{Targets: replicas, Condition: ConditionReady},
	})
	d.recovered(replicas...)
	checkHealth(pic, d, "restored")
}

// BuildFailback builds the plan that restores the given replicas of a region that an interrupted drill left evacuated. The plan is empty
// if the region is not evacuated.
func BuildFailback(in Input, region string, replicas []regions.ReplicaID) *Plan {
	in.Returns = append(slices.Clone(in.Returns), region)
	return write(newPicture(in), []operation{listClusters, refuseWrongClusters, listsFirst, func(pic *picture, d *draft) {
		if !pic.leaves(region) || len(d.plan.Refusals) > 0 {
			return
		}
		failback(pic, d, region, replicas, (*pool).replicas, func(p *pool) int {
			return len(slices.DeleteFunc(slices.Clone(replicas), func(id regions.ReplicaID) bool {
				return id.Cluster != p.site.name || id.Pool != p.name
			}))
		})
	}})
}

// refuse refuses a drill if the database is already unhealthy, or is not expected to tolerate the failure.
func (r Drill) refuse(pic *picture, d *draft) {
	calm{begins: "a drill"}.refuse(pic, d)
	if r.Fault.Cuts() {
		r.refuseCut(pic, d)
	}
	if r.Evacuates != "" {
		refuseLostVolumes(pic, d, r.Evacuates)
	}
	if len(d.plan.Refusals) == 0 {
		refuseOutage(d, r.What, r.Replicas, r.Unavailable)
	}
	if len(d.plan.Refusals) == 0 && r.TakesAway() {
		refuseNoRoom(pic, d, r.Replicas, r.Unavailable)
	}
}

// refuseOutage refuses to stop replicas that the quorum needs, unless the user accepts an outage.
func refuseOutage(d *draft, what string, replicas []regions.ReplicaID, agreed bool) {
	const hint = "if you accept an outage, re-run the command with --expect-unavailable"
	exposure := d.members.Exposure(replicas...)
	switch {
	case agreed:
	case d.members.Layout.Model == regions.ModelNone:
		d.refuse(Refusal{Code: "drill-unknown", Message: "cannot determine whether the database tolerates the loss of " + what, Hint: hint})
	case !exposure.Available():
		d.refuse(Refusal{
			Code: "drill-outage", Message: fmt.Sprintf("this drill would cause an outage: the database would lose quorum without %s "+
				"(quorum margin %d)%s", what, exposure.Slack, d.weakestText()),
			Hint: hint,
		})
	}
}
