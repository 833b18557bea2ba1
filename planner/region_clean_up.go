package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
	"quorate.dev/quorate/regions/replicas"
)

// ChangesTombstones reports whether the plan only cleans up tombstoned clusters or drops their tombstones.
func (in Input) ChangesTombstones() bool { return len(in.CleanUp)+len(in.DropTombstones) > 0 }

// ClustersToCleanUp returns the tombstoned clusters that the user asked to clean up.
func (in Input) ClustersToCleanUp() []TombstonedCluster {
	return lists.Filter(in.Tombstoned, func(c TombstonedCluster) bool { return slices.Contains(in.CleanUp, c.Name) })
}

// buildCleanUp builds the plan for --clean-up and --drop-tombstone. It changes nothing else, so it works whatever the file says about
// the tombstoned clusters.
func buildCleanUp(in Input) *Plan {
	ps := newPlanState(SeparateTombstonedClusters(in))
	ps.allowsTombstoned = !ps.HasConflictingTombstones()
	return runPlanningPasses(ps, applyRequest{}, []planningPass{
		checkPreconditions(effectCleansUp), refuseMissingTombstones, func(ps *planState, b *planBuilder) {
			if b.plan.CleansUp = true; len(b.plan.Refusals) == 0 {
				cleanUpClusters(ps, b)
				dropTombstones(ps, b)
				b.ensureLockNamespaces(ps)
			}
		},
	})
}

// refuseUnsafeTombstoneChanges refuses to stop a cluster that may have newer data, or to forget one that the topology would start again.
func refuseUnsafeTombstoneChanges(ps *planState, b *planBuilder) {
	refusePendingClusterRemoval(ps, b)
	refuseUnsafeCleanUps(ps, b)
	refuseUnsafeTombstoneDrops(ps, b)
}

func refuseUnsafeCleanUps(ps *planState, b *planBuilder) {
	for _, c := range ps.ClustersToCleanUp() {
		if refusal := ps.cleanUpRefusal(c); refusal.Code != "" {
			refusal.Cluster, refusal.Message = c.Name, "cannot clean up cluster "+c.Name+": "+refusal.Message
			b.addRefusal(refusal)
		}
	}
}

// cleanUpRefusal returns why a cluster must not be cleaned up; zero if it may. The tombstone only locates the cluster: its own state must
// show that it belongs to the deployment.
//
// Replicas without a quorum may be stopped even if they could form one with another tombstoned cluster. That only makes a second database
// less likely, and their volumes are retained.
func (ps *planState) cleanUpRefusal(c TombstonedCluster) Refusal {
	state, drop := c.Observed.State, "run `quorate apply --drop-tombstone "+c.Name+"`"
	kubectl := "kubectl --context " + ShellQuote(texts.SafeValue(c.Context)) + " -n " + c.Namespace
	switch {
	case c.Observed.Unreachable != "":
		return Refusal{
			Code: "tombstone-unreachable", Message: "it is unreachable: " + texts.SafeLine(c.Observed.Unreachable),
			Hint: "re-run the command when the cluster is reachable. If it will never return, make sure that the topology does not " +
				"list it, and " + drop,
		}
	case !c.IsReachable():
		return Refusal{
			Code: "wrong-cluster", Hint: "correct the context in the kubeconfig. If the Kubernetes cluster was rebuilt, " + drop,
			Message: fmt.Sprintf("its context points to a different cluster (UID %s; the recorded UID is %q)",
				texts.SafeValue(state.UID), texts.SafeValue(c.UID)),
		}
	case !state.IsEmpty() && state.Stored.Clusters[c.Name] != c.UID:
		return Refusal{
			Code: "wrong-cluster", Hint: "check the objects with `" + kubectl + " get statefulsets,pvc`, and delete them yourself. Then " +
				"re-run the command",
			Message: "namespace " + c.Namespace + " has no state ConfigMap for this database, so quorate cannot confirm that the " +
				"objects in the namespace belong to it",
		}
	case state.NamespaceTerminating:
		return Refusal{
			Code: "tombstone-unreachable", Message: "namespace " + c.Namespace + " is being deleted",
			Hint: "re-run the command when the namespace has been deleted",
		}
	}
	if serving := c.possiblyServingReplicas(); len(serving) > 0 {
		hint := "save and fence that side first: " + ps.RecoverKeepCommand()
		if !slices.ContainsFunc(c.Reports, regions.ReplicaReport.HasQuorum) {
			hint = "if the cluster has just become reachable, its pod status may be outdated: re-run the command in a minute. " +
				"Otherwise, " + hint
		}
		return Refusal{
			Code: "tombstone-has-quorum", Hint: hint, Message: "its replicas may have a quorum, and may have accepted writes that the " +
				"current database lacks (" + joinIDs(serving) + ")",
		}
	}
	return Refusal{}
}

// possiblyServingReplicas returns the replicas that have a quorum, and the ready ones that do not report that they lack one.
func (c TombstonedCluster) possiblyServingReplicas() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, pod := range c.Observed.State.AllPods() {
		var report regions.ReplicaReport
		if at := slices.IndexFunc(c.Reports, func(r regions.ReplicaReport) bool { return r.Replica == pod.ID }); at >= 0 {
			report = c.Reports[at]
		}
		if report.HasQuorum() || replicas.Of(c.Observed.State, pod.ID).IsReady() && !report.NoLeader {
			out = append(out, pod.ID)
		}
	}
	return out
}

// refuseUnsafeTombstoneDrops refuses to drop the tombstone of a cluster that the file lists, unless it was rebuilt. The next apply would
// start replicas on its outdated volumes.
func refuseUnsafeTombstoneDrops(ps *planState, b *planBuilder) {
	for _, c := range ps.ListedTombstones() {
		if slices.Contains(ps.DropTombstones, c.Name) && !c.IsReplaced() {
			b.addRefusal(Refusal{
				Code: codeTombstonedCluster, Cluster: c.ListedAs, Hint: ps.tombstonedClusterHint(c),
				Message: "cannot drop the tombstone of " + c.Name + " while the topology lists the cluster, because it may still have " +
					"outdated volumes",
			})
		}
	}
}

// refuseMissingTombstones refuses a name that the deployment never had. For other clusters without a tombstone, an earlier run may have
// dropped it, so the command can be re-run.
func refuseMissingTombstones(ps *planState, b *planBuilder) {
	for _, name := range slices.Concat(ps.CleanUp, ps.DropTombstones) {
		switch {
		case ps.findTombstone(name) != nil, ps.isTombstoneListedAnywhere(name):
		case regions.WasClusterRecorded(ps.remainingStates(), name, load.ParseRecorded):
			b.addNote("cluster " + name + " has no tombstone, so there is nothing to clean up or drop")
		default:
			b.addRefusal(Refusal{
				Code: "no-tombstone", Message: "no tombstone is named " + texts.SafeValue(name),
				Hint: "list the tombstones with `quorate status`",
			})
		}
	}
}

func (ps *planState) findTombstone(name string) *regions.Tombstone {
	if at := slices.IndexFunc(ps.Tombstoned, func(c TombstonedCluster) bool { return c.Name == name }); at >= 0 {
		return new(ps.Tombstoned[at].Tombstone)
	}
	return nil
}

func (ps *planState) isTombstoneListedAnywhere(name string) bool {
	return slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool { return s.Stored.Tombstones.Has(name) })
}

// cleanUpClusters stops the replicas in all named clusters before it deletes anything.
func cleanUpClusters(ps *planState, b *planBuilder) {
	var stops, detaches []Step
	for _, c := range ps.ClustersToCleanUp() {
		b.addNote(fmt.Sprintf("tombstoned cluster %s (context %s, namespace %s) will be cleaned up. No volume is deleted", c.Name,
			ShellQuote(texts.SafeValue(c.Context)), c.Namespace))
		if !c.Observed.State.IsEmpty() {
			stop, detach := stopReplicasStep(c.Observed.State, c.Region), detachVolumesStep(c.Name, c.Region)
			stop.Payload.Tombstone, detach.Payload.Tombstone = &c.Tombstone, &c.Tombstone
			stops, detaches = append(stops, stop), append(detaches, detach)
		}
	}
	b.addParallel(stops)
	b.addParallel(detaches)
	for _, c := range ps.ClustersToCleanUp() { // an empty cluster may still have the CA key, which has its own namespace
		uninstallFromCluster(ps, b, &targetCluster{
			name: c.Name, region: c.Region, spec: regions.Cluster{Name: c.Name, Namespace: c.Namespace}, state: c.Observed.State,
		})
		b.plan.Steps[len(b.plan.Steps)-1].Payload.Tombstone = &c.Tombstone
	}
}

func (p Payload) isCleanUp() bool { return p.Tombstone != nil }

// dropTombstones also deletes a tombstone that an interrupted run left in a minority of clusters.
func dropTombstones(ps *planState, b *planBuilder) {
	for _, name := range slices.Concat(ps.CleanUp, ps.DropTombstones) {
		if !ps.isTombstoneListedAnywhere(name) {
			continue
		}
		tombstone := ps.findTombstone(name)
		cleanedUp := tombstone != nil && slices.Contains(ps.CleanUp, name)
		b.chainStep(Step{
			ID: name + "/drop-tombstone", Kind: KindDropTombstone, Cluster: name, Summary: "Drop the tombstone of " + name,
			Why: "the topology may then list the cluster again", Payload: Payload{Tombstone: tombstone, CleanedUp: cleanedUp},
		})
		if tombstone != nil && !cleanedUp {
			b.addNote(ps.describeDroppedTombstone(*tombstone))
		}
	}
	if len(b.plan.Steps) > 0 {
		b.addNote("no other change is applied. To apply the topology afterwards, run `quorate apply`")
	}
}

func (ps *planState) describeDroppedTombstone(t regions.Tombstone) string {
	text := fmt.Sprintf("nothing is deleted in cluster %s, and quorate will no longer notice if it returns. If the same Kubernetes "+
		"cluster does return, delete namespace %s there before you add it to the topology", t.Name, t.Namespace)
	if ps.Topology.IssuesCertificates() {
		text += ". It may still hold the CA key: if that key could be compromised, run `quorate certs rotate --ca`"
	}
	return text
}

// withCleanUpEpoch raises the epoch above those of the clusters to clean up. Their side may have had more runs, which would fence this
// one.
func (in Input) withCleanUpEpoch(term regions.Term) regions.Term {
	for _, c := range in.ClustersToCleanUp() {
		if epoch := regions.ObservedTerm(in.Topology, []regions.ClusterState{c.Observed.State}).Epoch; regions.IsLaterEpoch(epoch,
			term.Epoch) {
			term.Epoch = epoch
		}
	}
	return term
}

// tombstoneDrift returns the tombstones that the plan now acts on, but the saved plan does not.
func (s *SavedPlan) tombstoneDrift(fresh *Plan) []Drift {
	var out []Drift
	for _, step := range fresh.Steps {
		now := step.Payload.Tombstone
		if now != nil && !slices.ContainsFunc(s.Steps, func(saved Step) bool {
			return saved.Payload.Tombstone != nil && saved.Payload.Tombstone.IsSameCluster(*now) && saved.Payload.Tombstone.Run == now.Run
		}) {
			out = append(out, Drift{"cluster", now.Name, "the cluster's tombstone is not the one in the saved plan"})
		}
	}
	return slices.Compact(out)
}
