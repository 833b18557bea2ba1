package planner

import (
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// Fault is the way in which replicas fail in a drill.
type Fault string

// The faults. No pod is deleted with a grace period of 0, which could leave two pods of the same name running.
const (
	// FaultRestart ends the processes of the replicas; their controllers start them again at once.
	FaultRestart Fault = "restart"
	// FaultStop ends their processes and keeps them from starting again.
	FaultStop Fault = "stop"
	// FaultIsolate cuts them off from the replicas of other regions, but lets them run.
	FaultIsolate Fault = "isolate"
	// FaultNames cuts them off from all name servers, but lets them run.
	FaultNames Fault = "no-names"
	// FaultAPI cuts them off from the API server of their cluster, but lets them run.
	FaultAPI Fault = "no-api"
)

// Faults lists all faults.
func Faults() []Fault { return []Fault{FaultRestart, FaultStop, FaultIsolate, FaultNames, FaultAPI} }

// Cuts reports whether the fault lets the replicas run and only cuts them off from something.
func (f Fault) Cuts() bool { return f == FaultIsolate || f == FaultNames || f == FaultAPI }

// Drill says what a drill breaks, and for how long.
type Drill struct {
	What     string // as people call it, such as "region eu"
	Fault    Fault
	Replicas []regions.ReplicaID
	Before   time.Duration // how long everything is watched before the fault
	Hold     time.Duration // how long the fault lasts; unused for FaultRestart
	After    time.Duration // how long everything is watched after the fault has ended
	// Evacuates is a region that is evacuated and restored in good order instead of a fault; empty: none.
	Evacuates string
	// Unavailable: the operator has agreed that the database may lose its quorum.
	Unavailable bool
	// Openings has, by cluster, the policies that would let traffic through in spite of a fault that cuts.
	Openings map[string]Opening
}

// TakesAway reports whether the other replicas have to do without these for a while.
func (r Drill) TakesAway() bool {
	return r.Evacuates != "" || r.Fault == FaultStop || r.Fault == FaultIsolate
}

// BuildDrill makes the plan that breaks something for a while and then repairs it. The plan is refused unless all is well before.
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

// settledWithin is the time that the other replicas have until all is well without the region. After it the region comes back.
const settledWithin = 2 * time.Minute

// returnTime is more than the replicas of a region need to come back.
const returnTime = time.Hour

// failover evacuates a region and restores it. If quorate dies in between, the region still counts as evacuated for a while,
// and after that its replicas count as missing.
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

// failback brings the replicas of a region back, raising each pool from one count to another. They do not wait for one another:
// the database may need them.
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

// BuildFailback makes the plan that brings back a region that a drill has evacuated but not restored, with the replicas that it
// had. The plan is empty if the drill did not get as far as evacuating it.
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

// refuse makes sure that a drill stays a drill: it refuses to break a database that is not well already, or that is not
// expected to survive.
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

// refuseOutage refuses to end replicas without which the database has no quorum, unless the operator has agreed to that.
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
