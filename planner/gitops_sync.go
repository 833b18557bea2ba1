package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// With Input.ExpectsSync, Argo CD or Flux applies the overlays in all clusters at once and in no particular order, and the run only
// rolls them out. Changes that depend on the order in which quorate applies objects are refused.

const codeSyncCreatesStatefulSet = "sync-creates-statefulset"

const hintSuspendGitOps = "suspend reconciliation in every cluster, run `quorate apply --gitops-suspended` without --wait-for-sync, " +
	"commit the overlays, and then resume reconciliation (see `quorate explain guides/gitops#changes-that-need-suspended-reconciliation`)"

// refuseUnsyncableChanges refuses the changes that are unsafe if a GitOps controller applies them, and warns about its setup.
func refuseUnsyncableChanges(ps *planState, b *planBuilder) {
	warnAboutGitOpsSetup(ps, b)
	checkGitOpsBeforeClusterRemoval(ps, b)
	if !ps.ExpectsSync || len(ps.clusterStates) == 0 {
		return
	}
	if !ps.stage.IsInstalled() {
		b.addRefusal(Refusal{
			Code: "sync-first-installation", Message: "the database is not installed yet, and Argo CD or Flux cannot bootstrap it",
			Hint: "install it with `quorate apply`, without --wait-for-sync. Then commit the output of `quorate render`, and create the " +
				"Argo CD Applications or Flux Kustomizations (see `quorate explain guides/gitops#set-up`)",
		})
		return
	}
	for _, s := range ps.clusters {
		switch {
		case s.beingRemoved && len(s.state.StatefulSets)+len(s.state.AllPods()) > 0:
			b.addRefusal(Refusal{
				Code: "sync-removes-cluster", Cluster: s.name,
				Message: fmt.Sprintf("cluster %s must be decommissioned before the other clusters' overlays stop listing it, and a sync "+
					"could recreate its objects", s.name),
				Hint: hintDetachGitOps + ". Do that only in " + s.name + ". Then " + hintSuspendGitOps,
			})
		case !s.beingRemoved && !s.isUnavailable() && !s.isInstalledByRun():
			for _, p := range s.pools {
				refuseUnsyncablePool(ps, b, p)
				refuseUnpinnedPartition(b, p)
			}
		}
	}
	refuseEarlyPeerList(ps, b)
	refuseUpdateWithScaleDown(ps, b)
}

func refuseUnsyncablePool(ps *planState, b *planBuilder, p *pool) {
	s, name := p.cluster, p.cluster.name+"/"+p.name
	sts, object := FindStatefulSet(s.state, p.name), cmp.Or(findStatefulSetObject(s.objects, p.name), &regions.ObjectState{})
	remounts := slices.ContainsFunc(ps.replicasToRemount(), func(id regions.ReplicaID) bool { return ps.findPool(id) == p })
	switch {
	case sts == nil:
		b.addRefusal(Refusal{
			Code: codeSyncCreatesStatefulSet, Cluster: s.name, Hint: hintSuspendGitOps,
			Message: fmt.Sprintf("StatefulSet %s does not exist. Argo CD or Flux would create it with one replica and without a "+
				"rolling-update partition", name),
		})
	case p.pvcTemplatesDiffer() || remounts:
		b.addRefusal(Refusal{
			Code: codeSyncCreatesStatefulSet, Cluster: s.name, Hint: hintSuspendGitOps,
			Message: fmt.Sprintf("StatefulSet %s must be recreated to change its volumes, which Argo CD or Flux cannot do without "+
				"terminating replicas", name),
		})
	}
	if sts != nil && p.want != sts.Replicas && syncsReplicas(sts, *object) {
		b.addRefusal(Refusal{
			Code: "sync-manages-replicas", Cluster: s.name,
			Message: fmt.Sprintf("Argo CD or Flux manages spec.replicas of StatefulSet %s, so a sync would scale it without changing "+
				"the database's membership", name),
			Hint: hintHandOverReplicas,
		})
	}
}

// refuseUnpinnedPartition refuses if a sync could restart a ready replica, because the sync precedes the step that pins the partition. A
// partition that an interrupted run lowered is accepted as long as the pod template stays the same, so that the run can resume.
func refuseUnpinnedPartition(b *planBuilder, p *pool) {
	if p.live == nil || !p.templateChanged && slices.Contains(p.live.PartitionManagers, RolloutManager) {
		return
	}
	for ordinal := p.live.Partition; ordinal < p.live.Replicas; ordinal++ {
		if name := p.cluster.name; p.isReady(ordinal) {
			b.addRefusal(Refusal{
				Code: "sync-partition-unpinned", Cluster: name,
				Message: fmt.Sprintf("the rolling-update partition of StatefulSet %s/%s is not pinned, so syncing a new pod template "+
					"would restart its replicas without health checks", name, p.name),
				Hint: "if a rollout is running, wait for it to finish. Otherwise, pin the partition before you merge: " +
					"quorate release --undo " + name,
			})
			return
		}
	}
}

// refuseEarlyPeerList refuses if replicas would restart with a peer list that postponePeerListUpdates would have held back.
func refuseEarlyPeerList(ps *planState, b *planBuilder) {
	if ps.Topology.HasIdentity() && ps.scalesAfterApply() &&
		slices.ContainsFunc(ps.allPools(), func(p *pool) bool { return len(p.outdatedOrdinals()) > 0 }) {
		b.addRefusal(Refusal{
			Code: "sync-peer-list", Message: "this change both updates and scales the database. A sync changes the peer list at once, so " +
				"the updated replicas would restart with a list that does not match the members",
			Hint: "change the pod template and the replica counts in separate commits",
		})
	}
}

// refuseUpdateWithScaleDown refuses before the sync what refuseScaleDownWhileUnstable would refuse after it.
func refuseUpdateWithScaleDown(ps *planState, b *planBuilder) {
	scalesDown := func(p *pool) bool { return len(p.removals) > 0 && !p.cluster.beingRemoved }
	if pools := ps.allPools(); slices.ContainsFunc(pools, scalesDown) &&
		slices.ContainsFunc(pools, func(p *pool) bool { return p.templateChanged }) {
		b.addRefusal(Refusal{
			Code: "sync-scale-down", Message: "this change both updates and scales down the database. A sync starts the update first, " +
				"and the database cannot be scaled down during an update",
			Hint: "change the pod template and the replica counts in separate commits",
		})
	}
}

func isGitOpsManager(manager string) bool { return regions.GitOpsToolFromManager(manager) != "" }

// isInstalledByRun reports whether a cluster is new or emptied, and no GitOps controller has applied anything there. The run creates its
// objects, in the order that a new member needs.
func (s *targetCluster) isInstalledByRun() bool {
	return !s.hasCreatedReplicas() && !slices.ContainsFunc(s.objects, func(o regions.ObjectState) bool {
		return o.AppliedBy != "" && !o.Ref.IsBuiltinKind("Namespace") // the namespace may be managed separately
	})
}

// refuseRollbackOfSyncedFields refuses to roll back fields that a controller would restore, and reports whether it did. Without a dry
// run, as when a status decides whether to suggest a rollback, the owners of the pod template's fields stand in for the conflicts.
func refuseRollbackOfSyncedFields(ps *planState, b *planBuilder, s *targetCluster, o regions.ObjectState) bool {
	if !ps.IsRollback {
		return false
	}
	conflicts := o.Conflicts
	if sts := FindStatefulSet(s.state, o.Ref.Name); sts != nil && o.Ref.IsBuiltinKind("StatefulSet") && o.ClientSide != "" {
		changes := diffObjects(comparableLiveObject(o), o.After)
		conflicts = lists.Filter(sts.TemplateWriters, func(w regions.FieldConflict) bool {
			return slices.ContainsFunc(changes, func(f FieldChange) bool { return isPathPrefix(w.Field, f.Path) })
		})
	}
	managers := lists.Filter(lists.Difference(conflictManagers(conflicts), ps.ForceManagers), isGitOpsManager)
	for _, manager := range managers {
		b.addRefusal(Refusal{
			Code: "conflict", Cluster: s.name,
			Message: fmt.Sprintf("%s: %s: cannot roll back %s, because %s would apply the current value again", s.name, o.Ref,
				strings.Join(conflictFields(conflicts, manager), ", "), regions.GitOpsToolFromManager(manager)),
			Hint: "if a failed rollout has updated replicas, first pin the partitions with `quorate release --undo`. Then " +
				"revert the commit, and run `quorate apply --wait-for-sync` (see `quorate explain guides/gitops#roll-back`)",
		})
	}
	return len(managers) > 0
}

// rollsOutSyncedChange reports whether the change that the plan rolls out comes from a controller's sync.
func (ps *planState) rollsOutSyncedChange() bool {
	return ps.ExpectsSync || slices.ContainsFunc(ps.everyPool(), func(p *pool) bool {
		return !p.templateChanged && len(p.outdatedOrdinals()) > 0 &&
			slices.ContainsFunc(conflictManagers(p.live.TemplateWriters), isGitOpsManager)
	})
}

// OverlaysToSync returns, by cluster, the objects that a GitOps controller must have applied before the plan runs. It omits the clusters
// that are evacuated, excluded from the lock quorum, being removed, or installed by the run. It includes other unreachable clusters.
func OverlaysToSync(in Input) map[string][]map[string]any {
	out := map[string][]map[string]any{}
	for _, s := range newPlanState(SeparateTombstonedClusters(in)).clusters {
		excluded := s.unavailable == ReasonUnreachable && slices.Contains(in.ExcludedRegions, s.region)
		if s.beingRemoved || s.unavailable == ReasonEvacuated || excluded || !s.isUnavailable() && s.isInstalledByRun() {
			continue
		}
		for _, object := range s.desired {
			if !isSyncHook(object) { // the trust annotation depends on cluster state, so `quorate render` omits it
				out[s.name] = append(out[s.name], withoutField(object, "spec", "template", "metadata", "annotations", trustAnnotation))
			}
		}
	}
	return out
}

// isSyncHook reports whether Argo CD runs the object as a hook, which it may delete afterwards.
func isSyncHook(object map[string]any) bool {
	metadata, _ := object["metadata"].(map[string]any)
	annotations, _ := metadata["annotations"].(map[string]any)
	return annotations["helm.sh/hook"] != nil || annotations["argocd.argoproj.io/hook"] != nil
}

// UnsyncedFields returns the paths of the fields that a sync would change in an existing object, given the dry run of that sync. It
// ignores labels and annotations that the overlay lacks, because controllers add their own, and the deletion protection, which the
// run applies unless the controller sets another value.
func UnsyncedFields(o regions.ObjectState) []string {
	var out []string
	for _, f := range diffObjects(withoutDeletionProtection(comparableLiveObject(o)), withoutDeletionProtection(o.After)) {
		isMetadata := isPathPrefix("metadata.labels", f.Path) || isPathPrefix("metadata.annotations", f.Path)
		if f.After != nil || !isMetadata && o.ClientSide == "" { // a client-side merge predicts the removals of quorate's apply
			out = append(out, f.Path)
		}
	}
	return out
}

func withoutDeletionProtection(object map[string]any) map[string]any {
	for key := range regions.DeletionProtection() {
		object = withoutField(object, "metadata", "annotations", key)
	}
	return object
}

// IsRefusedRegardlessOfSync reports whether the plan has a refusal that no sync of a GitOps controller resolves.
func (p *Plan) IsRefusedRegardlessOfSync() bool {
	resolvable := []string{"conflict", "not-yet", "secret-missing", "no-such-class", "pods-refused", load.CodeHostNetworkPodSecurity}
	return slices.ContainsFunc(p.Refusals, func(r Refusal) bool {
		missingCRD := r.Code == "rejected" && strings.Contains(r.Message, "does not serve kind")
		return !missingCRD && !slices.Contains(resolvable, r.Code)
	})
}
