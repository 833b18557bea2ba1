package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// Held is a step that is put off until every cluster answers again, or until a disk is no longer at risk.
type Held struct {
	Step    string `json:"step"` // its ID in the plan that will contain it
	Cluster string `json:"cluster,omitempty"`
	Summary string `json:"summary"`
	Reason  string `json:"reason"`
	// Until is the condition for running the step, if that concerns neither an unreachable cluster nor a disk at risk.
	Until string `json:"until,omitempty"`
}

// refuseSilence refuses the plan while clusters do not answer, unless the others are known to have the database, and most of
// the clusters that vote on the lock are among them.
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

// refuseAway refuses what cannot be done without the clusters that the plan leaves alone.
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

// PromisedMeanwhile returns the failure that the database must still survive while a replica is down. A cluster that does not
// answer, or is evacuated, counts as lost: that is the failure for which the promise was made, so only the quorum is left to
// protect.
func (p *Plan) PromisedMeanwhile() regions.Failure {
	if len(p.Away()) > 0 {
		return regions.FailureNone
	}
	return p.Promise.WhileUpdating
}

// putOff puts a step off, and notes why.
func (d *draft) putOff(s Step, reason string) {
	d.plan.Held = append(d.plan.Held, Held{Step: s.ID, Cluster: s.Cluster, Summary: s.Summary, Reason: reason})
}

// putOffUntil defers a step until a condition of its own is met.
func (d *draft) putOffUntil(s Step, reason, until string) {
	d.plan.Held = append(d.plan.Held, Held{Step: s.ID, Cluster: s.Cluster, Summary: s.Summary, Reason: reason, Until: until})
}

// HoldsBack reports whether the update of a replica is put off until every cluster answers.
func (p *Plan) HoldsBack(id regions.ReplicaID) bool {
	return slices.ContainsFunc(p.Held, func(h Held) bool { return h.Step == updateID(id) })
}

// Tries reports whether replicas will run what the plan wants once it is done. While clusters are silent, a run may only write
// pod templates, and put off the updates of all replicas.
func (p *Plan) Tries() bool {
	waits := slices.ContainsFunc(p.Held, func(h Held) bool { return strings.HasPrefix(h.Step, h.Cluster+"/partition/") })
	return !waits && (len(p.Away()) == 0 || p.Summary.Disruptive > 0)
}

// putOffWhileSilent puts a step that concerns every cluster off as long as one of them does not answer, and reports whether it did.
func putOffWhileSilent(pic *picture, d *draft, s Step) bool {
	if len(pic.away()) == 0 {
		return false
	}
	d.putOff(s, "this step needs all clusters, so it is deferred until "+d.plan.Until())
	return true
}

// dropIdle removes the checks and settings that belong to an update if all its other steps are put off: running the same
// command again while a cluster is silent then does not repeat them.
func dropIdle(pic *picture, d *draft) {
	if len(d.plan.Held) == 0 || pic.unverifiedRun() != "" || slices.ContainsFunc(d.plan.Steps, Step.ChangesReplicas) {
		return
	}
	needs := map[string][]string{} // what each removed step needed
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
