package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Held is a step that is deferred, usually until every cluster is available or no volume is at risk.
type Held struct {
	Step    string `json:"step"` // its ID in a later plan
	Cluster string `json:"cluster,omitempty"`
	Summary string `json:"summary"`
	Reason  string `json:"reason"`
	// Until is the condition for running the step, unless that is an available cluster or a safe volume.
	Until string `json:"until,omitempty"`
}

// refuseSilence refuses a plan with unavailable clusters, unless the others are known to have the database and form a lock quorum.
func refuseSilence(pic *picture, d *draft) {
	silent := pic.away()
	if len(silent) == 0 {
		return
	}
	electorate := regions.StandingNow(pic.Topology, pic.answers).Without(ClustersOf(pic.Topology, pic.Without))
	answers := func(cluster string) bool { return slices.Contains(d.plan.Answering(), cluster) }
	switch {
	case !pic.initialised:
		d.refuseAway(silent, "", "cannot determine whether a database already exists in "+enumerate(silent))
	case electorate.Lacking(answers) != nil:
		lacking := electorate.Lacking(answers)
		silent = d.plan.names(func(c ClusterView) bool { return !c.Reachable })
		names := strings.Join(silent, ", ")
		hint := d.plan.comeBack()
		if len(d.plan.Mute()) > 0 {
			hint += ". If you are sure that no other quorate run is active there, exclude the unreachable region from the lock " +
				"quorum: " + pic.excludeRegionCommand(silent)
		}
		d.refuse(Refusal{
			Code: "no-majority", Cluster: silent[0], Hint: hint,
			Message: fmt.Sprintf("the deployment lock needs %d of these clusters (one per region) to be reachable: %s. Unreachable: %s",
				lacking.Needed(), strings.Join(lacking.Voters, ", "), names),
		})
	}
}

// refuseAway refuses an operation that needs the unavailable clusters.
func (d *draft) refuseAway(away []string, step, message string) {
	d.refuse(Refusal{
		Code: "silent-cluster", Cluster: away[0], Step: step, Message: message,
		Hint: d.plan.comeBack() + ", then re-run the command",
	})
}

func (pic *picture) excludeRegionCommand(silent []string) string {
	command := []string{"quorate apply"}
	for _, region := range pic.Topology.Spec.Regions {
		if slices.ContainsFunc(region.Clusters, func(c regions.Cluster) bool { return slices.Contains(silent, c.Name) }) {
			command = append(command, "--exclude-region", region.Name)
		}
	}
	return strings.Join(command, " ")
}

// ClustersOf returns the clusters of the given regions.
func ClustersOf(t *regions.Topology, names []string) []string {
	var out []string
	for _, c := range t.OrderedClusters() {
		if slices.Contains(names, t.RegionOf(c.Name)) {
			out = append(out, c.Name)
		}
	}
	return out
}

// ClustersWith returns the clusters that have any of the replicas, sorted.
func ClustersWith(ids []regions.ReplicaID) []string {
	var out []string
	for _, id := range ids {
		out = append(out, id.Cluster)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// PromisedMeanwhile returns the failure that the database must still tolerate while a replica is down. An unreachable or evacuated
// cluster already is the failure that the survival goal covers, so only the quorum must then be preserved.
func (p *Plan) PromisedMeanwhile() regions.Failure {
	if len(p.Away()) > 0 {
		return regions.FailureNone
	}
	return p.Promise.WhileUpdating
}

func (d *draft) putOff(s Step, reason string) {
	d.plan.Held = append(d.plan.Held, Held{Step: s.ID, Cluster: s.Cluster, Summary: s.Summary, Reason: reason})
}

func (d *draft) putOffUntil(s Step, reason, until string) {
	d.plan.Held = append(d.plan.Held, Held{Step: s.ID, Cluster: s.Cluster, Summary: s.Summary, Reason: reason, Until: until})
}

// HoldsBack reports whether the plan defers the update of a replica.
func (p *Plan) HoldsBack(id regions.ReplicaID) bool {
	return slices.ContainsFunc(p.Held, func(h Held) bool { return h.Step == updateID(id) })
}

// Tries reports whether the replicas will run the planned templates after the run. While clusters are unavailable, a run may apply the
// templates but defer every update.
func (p *Plan) Tries() bool {
	waits := slices.ContainsFunc(p.Held, func(h Held) bool { return strings.HasPrefix(h.Step, h.Cluster+"/partition/") })
	return !waits && (len(p.Away()) == 0 || p.Summary.Disruptive > 0)
}

// putOffWhileSilent defers a step that affects every cluster, and reports whether it did.
func putOffWhileSilent(pic *picture, d *draft, s Step) bool {
	if len(pic.away()) == 0 {
		return false
	}
	d.putOff(s, "this step needs all clusters, so it is deferred until "+d.plan.Until())
	return true
}

// dropIdle removes an update's health checks and settings if all its other steps are deferred, so that re-running the command during an
// outage does not repeat them.
func dropIdle(pic *picture, d *draft) {
	if len(d.plan.Held) == 0 || pic.unverifiedRun() != "" || slices.ContainsFunc(d.plan.Steps, Step.ChangesReplicas) {
		return
	}
	needs := map[string][]string{} // the dependencies of each removed step
	kept := []Step{}
	for _, s := range d.plan.Steps {
		var left []string
		for _, need := range s.Needs {
			if behind, gone := needs[need]; gone {
				left = append(left, behind...)
			} else {
				left = append(left, need)
			}
		}
		slices.Sort(left)
		s.Needs = slices.Compact(left)
		if s.Traits().Serves {
			needs[s.ID] = s.Needs
			continue
		}
		kept = append(kept, s)
	}
	d.plan.Steps = kept
}
