package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

func noteSets(pic *picture, d *draft) {
	for _, s := range pic.sites {
		noteUnfinished(d, s)
		noteReleased(d, s)
	}
}

// noteUnfinished explains why a plan updates replicas although no object changes: the template is applied but not rolled out.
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

// noteReleased notes which released partitions stay released, and which the plan pins again.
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

// noteOrdered warns about podManagementPolicy OrderedReady, the default, before an installation. If readiness depends on replicas in
// clusters that start later, the installation never finishes, and the field is immutable.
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

// notePitfalls warns before an installation about manifests that risk data or quorum. The volumes of an existing StatefulSet cannot be
// changed.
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

// noteRemoved notes inventory objects that were deleted outside quorate. Other steps and notes cover StatefulSets.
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

// noteLeft notes overlay values that are not applied because another field manager owns the field.
func noteLeft(d *draft, s *site, o regions.ObjectState) {
	for _, l := range o.Left {
		d.note(fmt.Sprintf("%s: %s: %s keeps the value set by field manager %q%s. quorate does not overwrite namespace labels or "+
			"annotations of other managers. To use your value, set it on the namespace directly", s.name, o.Ref, l.Field, l.Manager,
			since(o.Left, l.Manager)))
	}
}

func unseenReadOnly() []string {
	return []string{
		"API server defaults and webhook mutations",
		"conflicts with other field managers",
		"rejections (immutable fields, invalid values, quotas, missing permissions)",
	}
}

func noteReadOnly(pic *picture, d *draft) {
	if pic.ReadOnly {
		d.plan.ReadOnly = true
		d.note("this read-only plan was computed without server-side dry runs and cannot be applied. It does not show: " +
			strings.Join(unseenReadOnly(), "; ") + ". For a complete plan, run `quorate plan`")
	}
}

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
