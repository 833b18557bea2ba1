package planner

import (
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/regions"
)

// Removal summarises what a plan removes permanently.
type Removal struct {
	Replicas []regions.ReplicaID `json:"replicas,omitempty"`
	Clusters []string            `json:"clusters,omitempty"` // removed from the deployment as a whole
	// Before and After are the fault tolerance with every replica up.
	Before regions.FaultTolerance `json:"before"`
	After  regions.FaultTolerance `json:"after"`
	// AddedBy lists the recorded runs that added those replicas: a sign that the topology file is outdated.
	AddedBy []ScaleUpRun `json:"added_by,omitempty"`
	// Unconfirmed are the clusters whose names the user still has to type before the plan may run (Input.PromptsForRemoval).
	Unconfirmed []string `json:"unconfirmed,omitempty"`
}

// ScaleUpRun is the latest run that added replicas to a cluster.
type ScaleUpRun struct {
	Cluster string    `json:"cluster"`
	Run     string    `json:"run"`
	Started time.Time `json:"started"`
	User    string    `json:"who,omitempty"`
	Command string    `json:"command,omitempty"`
}

// AffectedClusters returns the clusters that are removed or lose replicas, sorted.
func (r *Removal) AffectedClusters() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Clusters, ClustersOfReplicas(r.Replicas)))))
}

// String names everything that is removed.
func (r *Removal) String() string { return r.describeClusters(r.AffectedClusters()) }

func (r *Removal) describeClusters(clusters []string) string {
	var parts []string
	for _, cluster := range clusters {
		replicas := r.replicasIn(cluster)
		switch {
		case !slices.Contains(r.Clusters, cluster):
			parts = append(parts, joinIDs(replicas))
		case len(replicas) > 0:
			parts = append(parts, "cluster "+cluster+" ("+formatReplicaCount(len(replicas))+")")
		default:
			parts = append(parts, "cluster "+cluster)
		}
	}
	return joinWithAnd(parts)
}

func (r *Removal) replicasIn(cluster string) []regions.ReplicaID {
	return slices.DeleteFunc(slices.Clone(r.Replicas), func(id regions.ReplicaID) bool { return id.Cluster != cluster })
}

// summariseRemoval sets Plan.Removal if the plan removes replicas or clusters.
func summariseRemoval(ps *planState, b *planBuilder) {
	removal := &Removal{
		Replicas: b.plan.RemovedReplicas(), Clusters: removedClusterNames(ps.removedClusters),
		Before: b.plan.Goal.SteadyState,
	}
	if len(removal.Replicas)+len(removal.Clusters) == 0 {
		return
	}
	for _, m := range MembersToForceRemove(ps.databaseMembers(), ps.clustersToForceRemove()) {
		if slices.Contains(removal.Clusters, m.Replica.Cluster) {
			removal.Replicas = append(removal.Replicas, m.Replica)
		}
	}
	slices.SortFunc(removal.Replicas, regions.ReplicaID.Compare)
	removal.Replicas = slices.Compact(removal.Replicas)
	removal.After, removal.AddedBy = toleranceAfterRemoval(ps.stateAfterClusterRemoval(), b), ps.findScaleUpRuns(removal)
	b.plan.Removal = removal
}

// toleranceAfterRemoval returns the fault tolerance of the replicas that the topology declares, placed as they are now.
func toleranceAfterRemoval(ps *planState, b *planBuilder) regions.FaultTolerance {
	layout := b.members.Layout
	layout.Members, layout.Replication = regions.DeclaredLayout(ps.Topology).Members, regions.RulesAfterRebalancing(layout.Replication)
	for i, declared := range layout.Members {
		if at := slices.IndexFunc(b.members.Layout.Members, func(m regions.Member) bool { return m.ID == declared.ID }); at >= 0 {
			layout.Members[i] = b.members.Layout.Members[at]
		}
	}
	if layout.Model == regions.ModelQuorumGroup {
		layout.Replication = nil // the number of voters that the database reported no longer applies
	}
	return layout.FaultTolerance(nil)
}

// findScaleUpRuns finds, for each cluster, the latest run that raised its replica count above what the topology declares.
func (ps *planState) findScaleUpRuns(removal *Removal) []ScaleUpRun {
	// corrupt entries are skipped
	runs, _ := regions.NewStateQuorum(ps.Topology, ps.unavailableClusters()).RecordedRuns(ps.clusterStates, ps.Now)
	var out []ScaleUpRun
	for _, cluster := range removal.AffectedClusters() {
		declared := len(slices.DeleteFunc(ps.desiredReplicas(), func(id regions.ReplicaID) bool { return id.Cluster != cluster }))
		adds := func(c regions.Change) bool {
			to, err := strconv.Atoi(c.To)
			return c.Kind == regions.ChangeReplicas && c.Where == cluster && !c.IsScaleDown() && err == nil && to > declared
		}
		at := slices.IndexFunc(runs, func(run regions.KnownRun) bool {
			return run.Unconfirmed == "" && slices.ContainsFunc(regions.RecordedChanges(ps.clusterStates, run.ID), adds)
		})
		if at >= 0 {
			run := runs[at]
			out = append(out, ScaleUpRun{Cluster: cluster, Run: run.ID, Started: run.Started, User: run.User, Command: run.Command})
		}
	}
	return out
}

// withRecordedGoal returns the layout under the survival goal of the last applied topology, if that is region and this plan removes
// replicas. The default goal follows the layout, so a file that lacks a region would understate what the database tolerates today.
func (ps *planState) withRecordedGoal(layout regions.Layout) regions.Layout {
	if layout.Goal == regions.FailureRegion || len(ps.removedClusters)+len(ps.replicasToRemove()) == 0 {
		return layout
	}
	if recorded := ps.lastAppliedTopology(); recorded != nil && recorded.Spec.Survive.Failure == regions.FailureRegion {
		layout.Goal, layout.Voters = regions.FailureRegion, recorded.Spec.Survive.Voters
	}
	return layout
}
