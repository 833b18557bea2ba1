package simulator

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// errPVAccessDenied is what a run gets without permissions on PVs.
func errPVAccessDenied(name string) error {
	return fmt.Errorf("persistentvolumes %q is forbidden: %w", name, rollout.ErrDenied)
}

// findRetainedPVs fills state.Retained as for credentials that may get PVs but not list them: only the state ConfigMap leads to a PV that
// has no PVC.
func (c fakeProvisioner) findRetainedPVs(state *regions.ClusterState) {
	for _, disk := range state.UnaccountedRetainedPVs() {
		switch v := c.pvs[disk.Volume]; {
		case c.pvAccessDenied:
			state.AddRetained(disk, "", "", false)
		case v != nil && v.originalPolicy != "" && v.reclaimPolicy == regions.ReclaimRetain:
			state.AddRetained(v.retention, v.size, v.originalPolicy, true)
		}
	}
}

// checkRetainedPVsListed checks that `quorate volumes` lists every PV that a run has set to Retain. A cluster whose state ConfigMap is gone
// with its namespace is exempt: only a list of all PVs finds them there.
func checkRetainedPVsListed(f *Simulator) {
	for name, c := range f.clusters {
		for volume, v := range c.pvs {
			if v.originalPolicy != "" && v.reclaimPolicy != v.originalPolicy && !v.deleted && !v.namespaceDeleted && !isPVListed(c,
				volume) {
				f.reportViolation("retained PV %s in %s is not listed by `quorate volumes`", volume, name)
				v.namespaceDeleted = true // report it once
			}
		}
	}
}

// isPVListed reports whether `quorate volumes` finds a PV of this cluster, which may have been removed.
func isPVListed(c *fakeCluster, name string) bool {
	state := regions.ClusterState{Cluster: c.name, PVCs: c.pvcStates(), RetainedPVCs: c.retainedPVCStates(), Stored: c.stateConfigMap}
	state.MarkRetainedInPlace()
	c.findRetainedPVs(&state)
	if !slices.ContainsFunc(regions.AllRetainedVolumes(state), func(k regions.RetainedVolume) bool { return k.Volume == name }) {
		return false
	}
	if slices.Contains(remainingClusters(c.sim), c.name) {
		return true
	}
	var others []regions.ClusterState
	for _, other := range remainingClusters(c.sim) {
		others = append(others, regions.ClusterState{Cluster: other, Stored: c.sim.clusters[other].stateConfigMap})
	}
	_, known := regions.ClustersMissingFromTopology(regions.WithoutRemovedClusters(c.sim.topology), others)[c.name]
	agreed, disputed := regions.RecordedClusterRemovals(others)
	return known || !slices.ContainsFunc(others, func(s regions.ClusterState) bool { return recordsDatabase(s.Stored) }) ||
		slices.ContainsFunc(slices.Concat(agreed, disputed), func(r regions.ClusterRemovalRecord) bool { return r.Name == c.name })
}

type retainedPVManagerPort struct{ *simulatedRun }

func (p retainedPVManagerPort) Find(ctx context.Context, cluster string) (regions.ClusterState, error) {
	return p.Observe(ctx, cluster)
}

// Restore has the two writes of a real cluster: the reclaim policy, then the annotation.
func (p retainedPVManagerPort) Restore(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) (bound bool, err error) {
	c := p.sim.clusters[cluster]
	for _, op := range []string{"restore", "unannotate"} {
		err := volumeRetainerPort(p).updatePV(ctx, cluster, op, disk, func(v *fakePV) error {
			_, terminating := c.terminatingPVCs[disk.PVC]
			switch bound = findPVC(c, disk) != nil && !terminating; {
			case !bound || v.originalPolicy == "":
			case op == "restore":
				v.reclaimPolicy = v.originalPolicy
			default:
				v.originalPolicy, v.retention = "", regions.RetainedVolumeRef{}
			}
			return nil
		})
		if err != nil || !bound {
			return false, err
		}
	}
	return true, nil
}

// objectFinalizers are the objects of a cluster that have a finalizer, by kind and name. The value completes the deletion of an object that
// is terminating, and is nil before it is deleted.
type objectFinalizers map[[2]string]func()

// deleteObject calls remove at once, or when the object's finalizer is removed.
func (f objectFinalizers) deleteObject(kind, name string, remove func()) {
	if _, held := f[[2]string{kind, name}]; held {
		f[[2]string{kind, name}] = remove
		return
	}
	remove()
}

type deletionsPort struct{ *simulatedRun }

func (p deletionsPort) Terminating(ctx context.Context, cluster string, ref regions.ObjectRef) (held bool, names []string, err error) {
	c := p.sim.clusters[cluster]
	p.sim.readLocked(func() {
		if held = c.finalizers[[2]string{ref.Kind, ref.Name}] != nil; held {
			names = []string{"example.com/slow"}
		}
		held = held || ref.IsBuiltinKind("StatefulSet") && c.terminatingSets[ref.Name] != nil
	})
	return held, names, ctx.Err()
}
