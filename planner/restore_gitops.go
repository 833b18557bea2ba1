package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// A restore or recovery applies overlays that are not in Git yet, and needs stopped replicas to stay stopped.

const hintRecoveryUnderGitOps = " (see `quorate explain guides/disaster-recovery#under-argo-cd-or-flux`)"

// conflictingGitOpsManagers returns the controllers' field managers whose values the overlays change. Suspending a controller does not
// release its fields, so a recovery overwrites them; refuseReconciledRecovery requires the suspension.
func conflictingGitOpsManagers(in Input) []string {
	objects := lists.FlatMap(in.Observed, func(o Observation) []regions.ObjectState { return o.Objects })
	return lists.Filter(lists.FlatMap(objects, func(o regions.ObjectState) []string { return conflictManagers(o.Conflicts) }),
		isGitOpsManager)
}

// clusterController returns the GitOps controller that manages the deployment in a cluster, or "".
func clusterController(o Observation) (controller string) {
	for _, sts := range o.State.StatefulSets {
		controller = cmp.Or(controller, sts.AppliedBy)
	}
	for _, object := range o.Objects {
		if !object.Ref.IsBuiltinKind("Namespace") { // it may be managed separately
			controller = cmp.Or(controller, object.AppliedBy)
		}
	}
	return controller
}

// refuseReconciledRecovery requires --gitops-suspended where a running controller would undo a step of a restore, recovery or clean-up.
func refuseReconciledRecovery(ps *planState, b *planBuilder) {
	refuse := func(o Observation, danger, action string) {
		if controller := clusterController(o); controller != "" && !ps.GitOpsSuspended {
			b.addRefusal(Refusal{
				Code: codeGitOpsNotSuspended, Cluster: o.Cluster,
				Message: fmt.Sprintf("%s manages the database in %s, and %s", controller, o.Cluster, danger),
				Hint:    action + ". Then re-run the command with --gitops-suspended" + hintRecoveryUnderGitOps,
			})
		}
	}
	const detach = "suspend that cluster's Application or Kustomization, and never resume it"
	for _, c := range ps.ClustersToCleanUp() {
		refuse(c.Observed, "would recreate the StatefulSets that the clean-up deletes", detach)
	}
	recovery := b.plan.Recovery
	if recovery == nil {
		return
	}
	for _, l := range ps.lostClusters {
		if slices.Contains(recovery.Stopped, l.Name) && mayBeScaledByController(l.Observation) {
			refuse(l.Observation, "could start the fenced replicas again by syncing spec.replicas", detach)
		}
	}
	const suspend = "suspend reconciliation in every remaining cluster"
	for _, s := range ps.clusters {
		switch o := s.observation; {
		case clusterController(o) == "" || len(recovery.Members)+len(b.plan.RemovedClusters) == 0:
			continue
		case recovery.ReplacesData && mayBeScaledByController(o):
			refuse(o, "would start replicas while their volumes are exchanged, because it sets spec.replicas", suspend)
		case len(recovery.Members) > 0 && slices.ContainsFunc(s.objects, changesSyncedObject):
			refuse(o, "would revert the objects that this plan changes", suspend)
		}
		recovery.Controller = clusterController(s.observation)
		addNoteOnce(b, "merge nothing during this run. If you have suspended "+recovery.Controller+", resume it only after it has "+
			"fetched a commit with the output of `quorate render` for the resulting deployment"+hintRecoveryUnderGitOps)
	}
}

// changesSyncedObject does not rely on conflicts alone, because a controller owns no field whose value it has never had to apply.
func changesSyncedObject(o regions.ObjectState) bool {
	change := objectChange("", o)
	return slices.ContainsFunc(conflictManagers(o.Conflicts), isGitOpsManager) ||
		o.AppliedBy != "" && change != nil && len(change.Fields) > 0
}

// mayBeScaledByController assumes that Argo CD syncs spec.replicas in a lost cluster, whose annotations are not observed.
func mayBeScaledByController(o Observation) bool {
	return slices.ContainsFunc(o.State.StatefulSets, func(sts regions.StatefulSetState) bool {
		object := findStatefulSetObject(o.Objects, sts.Name)
		return object == nil && sts.AppliedBy == "Argo CD" || syncsReplicas(&sts, *cmp.Or(object, &regions.ObjectState{}))
	})
}
