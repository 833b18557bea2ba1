package fleet

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// errVolumesDenied is what a run gets without permissions on PVs.
func errVolumesDenied(name string) error {
	return fmt.Errorf("persistentvolumes %q is forbidden: %w", name, rollout.ErrDenied)
}

// findRetained fills state.Retained as for credentials that may get PVs but not list them: only the state ConfigMap leads to a PV that
// has no PVC.
func (c storage) findRetained(state *regions.ClusterState) {
	for _, disk := range state.VolumesToCheck() {
		switch v := c.volumes[disk.Volume]; {
		case c.volumesDenied:
			state.AddRetained(disk, "", "", false)
		case v != nil && v.former != "" && v.reclaim == regions.Retain:
			state.AddRetained(v.givenUp, v.size, v.former, true)
		}
	}
}

// checkRetainedVisible checks that `quorate volumes` lists every PV that a run has set to Retain. A cluster whose state ConfigMap is gone
// with its namespace is exempt: only a list of all PVs finds them there.
func checkRetainedVisible(f *Fleet) {
	for name, c := range f.clusters {
		for volume, v := range c.volumes {
			if v.former != "" && v.reclaim != v.former && !v.gone && !v.abandoned && !listsVolume(c, volume) {
				f.violation("retained PV %s in %s is not listed by `quorate volumes`", volume, name)
				v.abandoned = true // report it once
			}
		}
	}
}

// listsVolume reports whether `quorate volumes` finds a PV of this cluster, which may have been removed.
func listsVolume(c *cluster, name string) bool {
	state := regions.ClusterState{Cluster: c.name, Claims: c.claimStates(), Kept: c.keptDisks(), Record: c.record}
	state.SetAsideLeft()
	c.findRetained(&state)
	if !slices.ContainsFunc(regions.AllRetained(state), func(k regions.KeptDisk) bool { return k.Volume == name }) {
		return false
	}
	if slices.Contains(staying(c.Fleet), c.name) {
		return true
	}
	var others []regions.ClusterState
	for _, other := range staying(c.Fleet) {
		others = append(others, regions.ClusterState{Cluster: other, Record: c.clusters[other].record})
	}
	_, known := regions.Dropped(regions.Staying(c.topology), others)[c.name]
	agreed, disputed := regions.RemovedClustersOf(others)
	return known || !regions.HoldsData(c.topology, others) ||
		slices.ContainsFunc(slices.Concat(agreed, disputed), func(r regions.RemovedCluster) bool { return r.Name == c.name })
}

type retentionPort struct{ *run }

func (p retentionPort) Find(ctx context.Context, cluster string) (regions.ClusterState, error) {
	return p.Observe(ctx, cluster)
}

// Restore has the two writes of a real cluster: the reclaim policy, then the annotation.
func (p retentionPort) Restore(ctx context.Context, cluster string, disk regions.GivenUp) (bound bool, err error) {
	c := p.clusters[cluster]
	for _, op := range []string{"restore", "unannotate"} {
		err := volumesPort(p).writeVolume(ctx, cluster, op, disk, func(v *volume) error {
			_, terminating := c.going[disk.Claim]
			switch bound = claimOf(c, disk) != nil && !terminating; {
			case !bound || v.former == "":
			case op == "restore":
				v.reclaim = v.former
			default:
				v.former, v.givenUp = "", regions.GivenUp{}
			}
			return nil
		})
		if err != nil || !bound {
			return false, err
		}
	}
	return true, nil
}

// finalizers are the objects of a cluster that have a finalizer, by kind and name. The value completes the deletion of an object that
// is terminating, and is nil before it is deleted.
type finalizers map[[2]string]func()

// deleteObject calls remove at once, or when the object's finalizer is removed.
func (f finalizers) deleteObject(kind, name string, remove func()) {
	if _, held := f[[2]string{kind, name}]; held {
		f[[2]string{kind, name}] = remove
		return
	}
	remove()
}

type deletionsPort struct{ *run }

func (p deletionsPort) Terminating(ctx context.Context, cluster string, ref regions.ObjectRef) (held bool, names []string, err error) {
	c := p.clusters[cluster]
	p.look(func() {
		if held = c.finalizers[[2]string{ref.Kind, ref.Name}] != nil; held {
			names = []string{"example.com/slow"}
		}
		held = held || ref.Is("StatefulSet") && c.ending[ref.Name] != nil
	})
	return held, names, ctx.Err()
}
