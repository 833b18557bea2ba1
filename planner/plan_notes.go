package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

func noteStatefulSetStates(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		if !ps.ExpectsSync { // every synced rollout starts in this state
			noteUnfinishedUpdates(b, s)
		}
		noteReleasedPartitions(b, s)
	}
}

// noteUnfinishedUpdates explains why a plan updates replicas although no object changes: the template is applied but not rolled out.
func noteUnfinishedUpdates(b *planBuilder, s *targetCluster) {
	for _, p := range s.pools {
		if p.live == nil || p.templateChanged || len(p.outdatedOrdinals()) == 0 {
			continue
		}
		b.addNote(fmt.Sprintf("%s: StatefulSet %s is not fully updated: %s not run its current pod template. Either an update was "+
			"interrupted, or the template was changed outside quorate. The update steps show which fields differ", s.name, p.name,
			replicasWithVerb(len(p.outdatedOrdinals()), "does", "do")))
	}
}

// noteReleasedPartitions notes which released partitions stay released, and which the plan pins again.
func noteReleasedPartitions(b *planBuilder, s *targetCluster) {
	for _, p := range s.pools {
		switch {
		case !p.isPartitionReleased():
		case p.staysReleased:
			b.addNote(fmt.Sprintf("%s: the rolling-update partition of StatefulSet %s is released, so Kubernetes restarts its pods "+
				"whenever the pod template changes. To pin the partition again: quorate release --undo %s", s.name, p.name, s.name))
		default:
			b.addNote(fmt.Sprintf("%s: `quorate release` let Kubernetes roll out StatefulSet %s by itself. This plan changes the "+
				"StatefulSet, so quorate takes control again by pinning its rolling-update partition", s.name, p.name))
		}
	}
}

// noteOrderedReadyPolicy warns about podManagementPolicy OrderedReady, the default, before an installation. If readiness depends on
// replicas in clusters that start later, the installation never finishes, and the field is immutable.
func noteOrderedReadyPolicy(ps *planState, b *planBuilder) {
	noted := map[string]bool{}
	for _, s := range ps.clusters {
		for _, p := range s.pools {
			if p.live != nil || p.want < 2 || noted[p.name] || ps.countReplicasInOtherClusters(p) == 0 ||
				!isOrderedReady(s.desiredStatefulSet(p.name)) {
				continue
			}
			noted[p.name] = true
			b.addNote(fmt.Sprintf("StatefulSet %s starts each pod only after the previous pod is ready (podManagementPolicy OrderedReady, "+
				"the default). If readiness requires a quorum across clusters, no pod will ever become ready. Set `podManagementPolicy: "+
				"Parallel` now, because the field cannot be changed after installation", p.name))
		}
	}
}

// noteManifestPitfalls warns before an installation about manifests that risk data or quorum. The volumes of an existing StatefulSet
// cannot be changed.
func noteManifestPitfalls(ps *planState, b *planBuilder) {
	for _, p := range kustomize.CheckPitfalls(ps.Topology, ps.Desired) {
		b.addNote(p.Message + "; " + p.Hint + " (" + p.Code + ")")
	}
}

func (ps *planState) countReplicasInOtherClusters(p *pool) int {
	n := -p.want
	for _, s := range ps.clusters {
		for _, other := range s.pools {
			if other.name == p.name {
				n += other.want
			}
		}
	}
	return n
}

func isOrderedReady(sts map[string]any) bool {
	spec, _ := sts["spec"].(map[string]any)
	return spec != nil && spec["podManagementPolicy"] != "Parallel"
}

// noteDeletedObjects notes inventory objects that were deleted outside quorate. Other steps and notes cover StatefulSets.
func noteDeletedObjects(ps *planState, b *planBuilder, s *targetCluster) {
	if s.isUnavailable() || s.emptied {
		return
	}
	var gone []string
	for _, o := range s.objects {
		known := slices.ContainsFunc(s.state.Stored.Inventory,
			func(ref regions.ObjectRef) bool { return sameObjectNamespaceOptional(ref, o.Ref) })
		if o.Live == nil && known && ps.stage.IsInstalled() && !o.Ref.IsBuiltinKind("StatefulSet") {
			gone = append(gone, o.Ref.String())
		}
	}
	if len(gone) > 0 {
		b.addNote(fmt.Sprintf("%s: %s %s recorded in the state ConfigMap but missing from the cluster; this plan recreates %s",
			s.name, strings.Join(gone, ", "), isOrAre(len(gone)), itOrThem(len(gone))))
	}
}

// noteUnappliedFields notes overlay values that are not applied because another field manager owns the field.
func noteUnappliedFields(b *planBuilder, s *targetCluster, o regions.ObjectState) {
	for _, l := range o.Left {
		b.addNote(fmt.Sprintf("%s: %s: %s keeps the value set by field manager %q%s. To use your value, set it on the object "+
			"directly", s.name, o.Ref, l.Field, l.Manager, describeWriteTime(o.Left, l.Manager)))
	}
}

func readOnlyPlanLimitations() []string {
	return []string{
		"API server defaults and webhook mutations",
		"conflicts with other field managers",
		"rejections (immutable fields, invalid values, quotas, missing permissions)",
	}
}

func markReadOnlyPlan(ps *planState, b *planBuilder) {
	if ps.ReadOnly {
		b.plan.ReadOnly = true
		b.addNote("this read-only plan was computed without server-side dry runs and cannot be applied. It does not show: " +
			strings.Join(readOnlyPlanLimitations(), "; ") + ". For a complete plan, run `quorate plan`")
	}
}

func noteUnusedForceManagers(ps *planState, b *planBuilder) {
	for _, manager := range ps.ForceManagers {
		if !ps.hasConflictingField(manager) && !ps.Offline {
			b.addNote("--force-manager " + manager + " has no effect: no field manager with that name has a conflicting value")
		}
	}
}

func (ps *planState) hasConflictingField(manager string) bool {
	for _, s := range ps.clusters {
		for _, o := range s.objects {
			for _, c := range o.Conflicts {
				if c.Manager == manager {
					return true
				}
			}
		}
	}
	return false
}
