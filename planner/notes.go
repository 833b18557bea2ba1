package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// noteSets notes facts about StatefulSets that no step shows: why there is an update although no object changes, and which
// partitions are released.
func noteSets(pic *picture, d *draft) {
	for _, s := range pic.sites {
		noteUnfinished(d, s)
		noteReleased(d, s)
	}
}

// noteUnfinished notes a template that is in the cluster already but does not run in every replica. The plan rolls it out
// although no object changes, so readers would not see where the update comes from.
func noteUnfinished(d *draft, s *site) {
	for _, p := range s.pools {
		if p.live == nil || p.templateChanged || len(p.outdated()) == 0 {
			continue
		}
		d.note(fmt.Sprintf("%s: StatefulSet %s is not fully updated: %s not run its current pod template. Either an update was "+
			"interrupted, or the template was changed outside quorate. The update steps show which fields differ", s.name, p.name,
			doNot(len(p.outdated()))))
	}
}

// noteReleased notes which released pools the plan leaves to their controllers, and which ones it holds again.
func noteReleased(d *draft, s *site) {
	for _, p := range s.pools {
		switch {
		case !p.released():
		case p.leftAlone:
			d.note(fmt.Sprintf("%s: the rolling-update partition of StatefulSet %s is released, so Kubernetes restarts its pods "+
				"whenever the pod template changes. To pin the partition again: quorate release --undo %s", s.name, p.name, s.name))
		default:
			d.note(fmt.Sprintf("%s: the rolling-update partition of StatefulSet %s was released. Because this plan changes the "+
				"StatefulSet, quorate pins the partition again and leaves it pinned", s.name, p.name))
		}
	}
}

// noteOrdered warns, before anything is installed, of StatefulSets whose controller starts a replica only once the one before
// is ready (podManagementPolicy OrderedReady, the default). If replicas need those of other clusters to become ready, and these
// start later, the installation never ends; and the policy of an existing StatefulSet cannot be changed.
func noteOrdered(pic *picture, d *draft) {
	noted := map[string]bool{}
	for _, s := range pic.sites {
		for _, p := range s.pools {
			if p.live != nil || p.want < 2 || noted[p.name] || pic.countReplicasInOtherClusters(p) == 0 ||
				!orderedReady(s.desiredSet(p.name)) {
				continue
			}
			noted[p.name] = true
			d.note(fmt.Sprintf("StatefulSet %s starts each pod only after the previous pod is ready (podManagementPolicy OrderedReady, "+
				"the default). If readiness requires a quorum across clusters, no pod will ever become ready. Set `podManagementPolicy: "+
				"Parallel` now, because the field cannot be changed after installation", p.name))
		}
	}
}

// notePitfalls warns, before anything is installed, of manifests with which data or a quorum is easily lost. The volumes of an existing
// StatefulSet cannot be changed.
func notePitfalls(pic *picture, d *draft) {
	for _, p := range kustomize.CheckPitfalls(pic.Topology, pic.Desired) {
		d.note(p.Message + "; " + p.Hint + " (" + p.Code + ")")
	}
}

func (pic *picture) countReplicasInOtherClusters(p *pool) int {
	n := -p.want
	for _, s := range pic.sites {
		for _, other := range s.pools {
			if other.name == p.name {
				n += other.want
			}
		}
	}
	return n
}

func orderedReady(set map[string]any) bool {
	spec, _ := set["spec"].(map[string]any)
	return spec != nil && spec["podManagementPolicy"] != "Parallel"
}

// noteRemoved notes which recorded objects are gone because somebody deleted them. Other steps and notes cover StatefulSets.
func noteRemoved(pic *picture, d *draft, s *site) {
	if s.away() || s.emptied {
		return
	}
	var gone []string
	for _, o := range s.objects {
		known := slices.ContainsFunc(s.state.Record.Inventory, func(ref regions.ObjectRef) bool { return refersTo(ref, o.Ref) })
		if o.Live == nil && known && pic.initialised && !o.Ref.Is("StatefulSet") {
			gone = append(gone, o.Ref.String())
		}
	}
	if len(gone) > 0 {
		d.note(fmt.Sprintf("%s: %s %s recorded in the state ConfigMap but missing from the cluster; this plan recreates %s",
			s.name, strings.Join(gone, ", "), isAre(len(gone)), itThem(len(gone))))
	}
}

// noteLeft notes which values of the overlay are not applied because another manager owns the field.
func noteLeft(d *draft, s *site, o regions.ObjectState) {
	for _, l := range o.Left {
		d.note(fmt.Sprintf("%s: %s: %s keeps the value set by field manager %q%s. quorate does not overwrite namespace labels or "+
			"annotations of other managers. To use your value, set it on the namespace directly", s.name, o.Ref, l.Field, l.Manager,
			since(o.Left, l.Manager)))
	}
}

// unseenReadOnly lists what a read-only plan cannot see.
func unseenReadOnly() []string {
	return []string{
		"API server defaults and webhook mutations",
		"conflicts with other field managers",
		"rejections (immutable fields, invalid values, quotas, missing permissions)",
	}
}

// noteReadOnly says what a read-only plan is good for.
func noteReadOnly(pic *picture, d *draft) {
	if pic.ReadOnly {
		d.plan.ReadOnly = true
		d.note("this read-only plan was computed without server-side dry runs and cannot be applied. It does not show: " +
			strings.Join(unseenReadOnly(), "; ") + ". For a complete plan, run `quorate plan`")
	}
}

// noteForced notes named managers that own no field with another value, so that nothing can be forced.
func noteForced(pic *picture, d *draft) {
	for _, manager := range pic.ForceManagers {
		if !pic.hasConflictingField(manager) && !pic.Offline {
			d.note("--force-manager " + manager + " has no effect: no field manager with that name has a conflicting value")
		}
	}
}

func (pic *picture) hasConflictingField(manager string) bool {
	for _, s := range pic.sites {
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
