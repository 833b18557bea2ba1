package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// LeaverView is a cluster that is no longer in the topology file, and that the plan removes (decision 32).
type LeaverView struct {
	Name   string `json:"name"`
	Region string `json:"region"`
	// Context and Namespace come from the other clusters' state ConfigMaps.
	Context   string `json:"context"`
	Namespace string `json:"namespace"`
	// Untouched is the reason why the plan changes nothing in the cluster itself, if any. The cluster is then not in Plan.Clusters.
	Untouched string `json:"untouched,omitempty"`
}

// Untouched returns the removed clusters in which the plan changes nothing.
func (p *Plan) Untouched() []string {
	var out []string
	for _, l := range p.Leavers {
		if l.Untouched != "" {
			out = append(out, l.Name)
		}
	}
	return out
}

// Staying returns the input without the clusters that are being removed.
func Staying(in Input) Input { return narrowed(in, func(regions.Cluster) bool { return true }) }

func narrowed(in Input, goes func(regions.Cluster) bool) Input {
	whole := in.Topology
	if in.Topology = regions.Narrowed(whole, goes); in.Topology != whole {
		gone := func(o Observation) bool { return in.Topology.RegionOf(o.Cluster) == "" }
		in.Observed = slices.DeleteFunc(slices.Clone(in.Observed), gone)
	}
	return in
}

// leaver is a cluster that is being removed. It has a targetCluster unless it is untouched.
type leaver struct {
	LeaverView
	// lost is set if the cluster is unreachable, and evacuated or excluded by the user. Nothing is deleted in it.
	lost bool
	// evacuated is set if its members are down on purpose.
	evacuated bool
}

// leaversOf returns the clusters that are being removed, and the input without the untouched ones.
func leaversOf(in Input) ([]leaver, Input) {
	var out []leaver
	for _, c := range regions.LeavingClusters(in.Topology) {
		seen := in.seen(c.Name)
		l := leaver{LeaverView: LeaverView{Name: c.Name, Region: in.Topology.RegionOf(c.Name), Context: c.Context, Namespace: c.Namespace}}
		word, away := EvacuationOf(c.Name, in.Observed, in.Now)
		l.evacuated = away && word.Doubt == "" && word.Until.IsZero()
		switch {
		case seen.Unreachable != "" && (l.evacuated || slices.Contains(in.Without, l.Region)):
			l.lost, l.Untouched = true, seen.Unreachable
		case seen.Unreachable == "" && seen.State.Empty():
			l.Untouched = "no objects of the deployment remain in the cluster"
		}
		out = append(out, l)
	}
	return out, narrowed(in, func(c regions.Cluster) bool {
		return slices.ContainsFunc(out, func(l leaver) bool { return l.Name == c.Name && l.Untouched != "" })
	})
}

func (pic *picture) findCluster(cluster string) *site {
	if i := slices.IndexFunc(pic.sites, func(s *site) bool { return s.name == cluster }); i >= 0 {
		return pic.sites[i]
	}
	return nil
}

// forStaying wraps operations so that they see the deployment without the removed clusters.
func forStaying(ops ...operation) []operation {
	out := make([]operation, len(ops))
	for i, op := range ops {
		out[i] = func(pic *picture, d *draft) { op(pic.stateAfterClusterRemoval(), d) }
	}
	return out
}

func (pic *picture) stateAfterClusterRemoval() *picture {
	if !slices.ContainsFunc(pic.sites, func(s *site) bool { return s.leaves }) {
		return pic
	}
	out := *pic
	out.Input, out.removed = Staying(pic.Input), pic.removedClustersHaveReplicas()
	out.sites, out.answers = slices.DeleteFunc(slices.Clone(pic.sites), func(s *site) bool { return s.leaves }), out.states()
	return &out
}

// removedClustersHaveReplicas reports whether replicas remain in a removed cluster. If so, all replicas are removed before anything is
// applied.
func (pic *picture) removedClustersHaveReplicas() bool {
	return slices.ContainsFunc(pic.departing(), func(r replica) bool { return r.pool.site.leaves })
}

func listLeavers(pic *picture, d *draft) {
	for _, l := range pic.leavers {
		d.plan.Leavers = append(d.plan.Leavers, l.LeaverView)
		d.note(fmt.Sprintf("cluster %s (context %s, namespace %s) will be removed from the deployment, because it is no longer in the "+
			"topology", l.Name, ShellWord(regions.InLine(l.Context)), l.Namespace))
	}
}

const codeDropped = "dropped-cluster"

// refuseDroppedClusters refuses a plan that cannot remove clusters if the topology file lacks a recorded cluster.
func refuseDroppedClusters(pic *picture, d *draft) {
	refuseUnknownClusters(pic, d)
	refuseLeavers(pic, d)
}

// refuseLeavers refuses to take replicas down until the removal of a cluster is complete.
func refuseLeavers(pic *picture, d *draft) {
	for _, l := range pic.leavers {
		d.refuse(Refusal{
			Code: codeDropped, Cluster: l.Name,
			Message: fmt.Sprintf("cluster %q is part of deployment %s, but is missing from the topology", l.Name, d.plan.Deployment),
			Hint:    "run `quorate apply` to remove the cluster first, or add it back to the topology",
		})
	}
}

// refuseUnknownClusters refuses if a majority of state ConfigMaps list a cluster that the topology lacks and that no plan can remove,
// because its replicas would be unmanaged. A cluster that only a minority lists gets a note.
func refuseUnknownClusters(pic *picture, d *draft) {
	dropped := regions.Dropped(pic.wide, pic.answers)
	for _, name := range slices.Sorted(maps.Keys(dropped)) {
		hint := "the state ConfigMaps record different contexts or namespaces for this cluster. To correct them, add the cluster back " +
			"to the topology and run `quorate apply`. When that run has finished, remove the cluster again"
		if i := slices.IndexFunc(pic.answers, func(s regions.ClusterState) bool { return s.UID != "" && s.UID == dropped[name] }); i >= 0 {
			hint = fmt.Sprintf("the topology now calls this cluster \"%s\". Rename it back to \"%s\", because the replicas' DNS names "+
				"contain the cluster name", pic.answers[i].Cluster, name)
		}
		d.refuse(Refusal{
			Code: codeDropped, Cluster: name, Hint: hint,
			Message: fmt.Sprintf("cluster %q has replicas of deployment %s, but is missing from the topology", name, d.plan.Deployment),
		})
	}
	tell := map[string][]string{}
	for _, state := range pic.answers {
		for _, name := range Strangers(pic.wide, state.Record, dropped) {
			tell[name] = append(tell[name], state.Cluster)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(tell)) {
		d.note(fmt.Sprintf("cluster %q is not in the topology, but the state ConfigMap in %s still lists it. If cluster %q has replicas "+
			"of %s, add it back to the topology", name, enumerate(tell[name]), name, d.plan.Deployment))
	}
}

// noteDropped names the recorded clusters that a destroy skips because the topology file lacks them.
func noteDropped(pic *picture, d *draft) {
	for _, name := range slices.Sorted(maps.Keys(regions.Dropped(pic.wide, pic.answers))) {
		d.note(fmt.Sprintf("cluster %q is part of deployment %s, but is missing from the topology. Nothing is deleted in that cluster. "+
			"To destroy the deployment there too, add the cluster back to the topology first", name, d.plan.Deployment))
	}
}

// Strangers returns the clusters that one state ConfigMap lists, although neither the topology nor the majority does ([regions.Dropped]).
// They come from an interrupted removal or a manual edit, and the next apply deletes them.
func Strangers(t *regions.Topology, record regions.Record, dropped map[string]string) []string {
	known := regions.ClusterNames(t)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(record.Clusters)), func(name string) bool {
		_, byMost := dropped[name]
		return byMost || slices.Contains(known, name)
	})
}

func putBack(clusters ...string) string {
	return "add " + strings.Join(clusters, ", ") + " back to the topology"
}

// refuseLoosePods refuses to remove a cluster with pods that no StatefulSet would terminate.
func refuseLoosePods(_ *picture, d *draft, s *site) {
	if i := slices.IndexFunc(s.state.Pods, func(pod regions.PodState) bool { return pod.Loose != nil && !pod.Terminating }); i >= 0 {
		d.refuse(Refusal{
			Code: "set-gone", Cluster: s.name, Message: fmt.Sprintf("pod %s is orphaned: it has no StatefulSet", s.state.Pods[i].ID),
			Hint: putBack(s.name) + " and run `quorate apply` to recreate the StatefulSet. Then remove the cluster again",
		})
	}
}

// movedLeavers returns the cluster removals that are not in the saved plan.
func (s *Saved) movedLeavers(fresh *Plan) []Moved {
	var out []Moved
	for _, now := range fresh.Leavers {
		same := func(was LeaverView) bool {
			was.Untouched = now.Untouched
			return was == now
		}
		if !slices.ContainsFunc(s.Leavers, same) {
			out = append(out, Moved{"cluster", now.Name, "the cluster would now be removed from the deployment, which is not in the " +
				"saved plan"})
		}
	}
	return out
}
