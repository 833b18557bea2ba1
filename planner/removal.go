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
	Before regions.Exposure `json:"before"`
	After  regions.Exposure `json:"after"`
	// AddedBy lists the recorded runs that added those replicas: a sign that the topology file is outdated.
	AddedBy []AddingRun `json:"added_by,omitempty"`
	// Unconfirmed are the clusters whose names the user still has to type before the plan may run (Input.PromptsForRemoval).
	Unconfirmed []string `json:"unconfirmed,omitempty"`
}

// AddingRun is the latest run that added replicas to a cluster.
type AddingRun struct {
	Cluster string    `json:"cluster"`
	Run     string    `json:"run"`
	Started time.Time `json:"started"`
	Who     string    `json:"who,omitempty"`
	Command string    `json:"command,omitempty"`
}

// AffectedClusters returns the clusters that are removed or lose replicas, sorted.
func (r *Removal) AffectedClusters() []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.Clusters, ClustersWith(r.Replicas)))))
}

// String names everything that is removed.
func (r *Removal) String() string { return r.describe(r.AffectedClusters()) }

func (r *Removal) describe(clusters []string) string {
	var parts []string
	for _, cluster := range clusters {
		replicas := r.replicasIn(cluster)
		switch {
		case !slices.Contains(r.Clusters, cluster):
			parts = append(parts, joinIDs(replicas))
		case len(replicas) > 0:
			parts = append(parts, "cluster "+cluster+" ("+replicaCount(len(replicas))+")")
		default:
			parts = append(parts, "cluster "+cluster)
		}
	}
	return enumerate(parts)
}

func (r *Removal) replicasIn(cluster string) []regions.ReplicaID {
	return slices.DeleteFunc(slices.Clone(r.Replicas), func(id regions.ReplicaID) bool { return id.Cluster != cluster })
}

// summariseRemoval sets Plan.Removal if the plan removes replicas or clusters.
func summariseRemoval(pic *picture, d *draft) {
	removal := &Removal{Replicas: d.plan.Removed(), Clusters: namesOf(pic.leavers), Before: d.plan.Promise.AtRest}
	if len(removal.Replicas)+len(removal.Clusters) == 0 {
		return
	}
	for _, m := range Expelled(pic.members(), pic.clustersToForceRemove()) {
		if slices.Contains(removal.Clusters, m.Replica.Cluster) {
			removal.Replicas = append(removal.Replicas, m.Replica)
		}
	}
	slices.SortFunc(removal.Replicas, regions.ReplicaID.Compare)
	removal.Replicas = slices.Compact(removal.Replicas)
	removal.After, removal.AddedBy = toleranceAfterwards(pic.stateAfterClusterRemoval(), d), pic.findScaleUpRuns(removal)
	d.plan.Removal = removal
}

// toleranceAfterwards returns the fault tolerance of the replicas that the topology declares, placed as they are now.
func toleranceAfterwards(pic *picture, d *draft) regions.Exposure {
	layout := d.members.Layout
	layout.Members, layout.Replication = regions.DeclaredLayout(pic.Topology).Members, regions.Placed(layout.Replication)
	for i, declared := range layout.Members {
		if at := slices.IndexFunc(d.members.Layout.Members, func(m regions.Member) bool { return m.ID == declared.ID }); at >= 0 {
			layout.Members[i] = d.members.Layout.Members[at]
		}
	}
	if layout.Model == regions.ModelQuorumGroup {
		layout.Replication = nil // the number of voters that the database reported no longer applies
	}
	return layout.Exposure(nil)
}

// findScaleUpRuns finds, for each cluster, the latest run that raised its replica count above what the topology declares.
func (pic *picture) findScaleUpRuns(removal *Removal) []AddingRun {
	runs, _ := regions.VotesOf(pic.Topology, pic.away()).Runs(pic.answers, pic.Now) // corrupt entries are skipped
	var out []AddingRun
	for _, cluster := range removal.AffectedClusters() {
		declared := len(slices.DeleteFunc(pic.wanted(), func(id regions.ReplicaID) bool { return id.Cluster != cluster }))
		adds := func(c regions.Change) bool {
			to, err := strconv.Atoi(c.To)
			return c.Kind == regions.ChangeReplicas && c.Where == cluster && !c.Shrinks() && err == nil && to > declared
		}
		at := slices.IndexFunc(runs, func(run regions.KnownRun) bool {
			return run.Doubt == "" && slices.ContainsFunc(regions.ChangesOf(pic.answers, run.ID), adds)
		})
		if at >= 0 {
			run := runs[at]
			out = append(out, AddingRun{Cluster: cluster, Run: run.ID, Started: run.Started, Who: run.Who, Command: run.Command})
		}
	}
	return out
}

// withRecordedGoal returns the layout under the survival goal of the last applied topology, if that is region and this plan removes
// replicas. The default goal follows the layout, so a file that lacks a region would understate what the database tolerates today.
func (pic *picture) withRecordedGoal(layout regions.Layout) regions.Layout {
	if layout.Promise == regions.FailureRegion || len(pic.leavers)+len(pic.departing()) == 0 {
		return layout
	}
	latest, found := regions.VotesOf(pic.Topology, pic.away()).LatestTopology(pic.answers, pic.Now)
	if !found {
		return layout
	}
	if recorded, _ := regions.Parse([]byte(latest.Text), ""); recorded != nil && recorded.Spec.Survive.Failure == regions.FailureRegion {
		layout.Promise, layout.Voters = regions.FailureRegion, recorded.Spec.Survive.Voters
	}
	return layout
}
