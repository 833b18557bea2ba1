package regions

import (
	"maps"
	"slices"
	"strconv"

	"quorate.dev/quorate/internal/profiles"
)

// FillRunChanges sets the changes of each run, irreversible ones first. runs must be newest first. Older versions of quorate recorded no
// changes; for their runs it compares the recorded topology with the previous one.
func FillRunChanges(states []ClusterState, runs []KnownRun, parse ParseFunc) {
	cache := map[string]*Topology{} // by ID
	topology := func(id string) *Topology {
		t, known := cache[id]
		if !known {
			if text := recordedTopologyText(states, id); text != "" {
				t = parse(text)
			}
			cache[id] = t
		}
		return t
	}
	for i := range runs {
		run := &runs[i]
		recorded := RecordedChanges(states, run.ID)
		run.Changes, run.Progress = IrreversibleFirst(recorded), recordedProgress(states, run.ID, recorded)
		if run.Changes != nil || run.Topology == "" {
			continue
		}
		at := slices.IndexFunc(runs[i+1:], func(r KnownRun) bool { return r.Topology != "" })
		if at < 0 || runs[i+1+at].Topology == run.Topology {
			continue
		}
		if before, after := topology(runs[i+1+at].Topology), topology(run.Topology); before != nil && after != nil {
			run.Changes = IrreversibleFirst(diffTopologies(before, after))
		}
	}
}

func diffTopologies(before, after *Topology) []Change {
	var out []Change
	if a, b := before.Spec.Image, after.Spec.Image; a != b && a != "" && b != "" {
		out = append(out, VersionChange(a, b))
	}
	for _, c := range after.OrderedClusters() {
		previous, _ := before.ClusterByName(c.Name)
		if a, b := before.clusterReplicaCount(previous), after.clusterReplicaCount(c); a != b {
			out = append(out, Change{Kind: ChangeReplicas, Where: c.Name, From: strconv.Itoa(a), To: strconv.Itoa(b)})
		}
	}
	if a, b := before.Spec.Resources, after.Spec.Resources; !sameQuantities(a.Requests, b.Requests) || !sameQuantities(a.Limits, b.Limits) {
		out = append(out, Change{Kind: ChangeResources})
	}
	if a, b := before.Spec.Storage.Size, after.Spec.Storage.Size; QuantityBytes(a) != QuantityBytes(b) {
		out = append(out, Change{Kind: ChangeStorage, From: a, To: b})
	}
	if a, b := before.effectiveDataQuota(), after.effectiveDataQuota(); QuantityBytes(a) != QuantityBytes(b) {
		out = append(out, Change{Kind: ChangeQuota, From: a, To: b})
	}
	return out
}

func sameQuantities(a, b map[string]string) bool {
	return maps.EqualFunc(a, b, func(x, y string) bool { return x == y || SameQuantity(x, y) })
}

func (t *Topology) clusterReplicaCount(c Cluster) int {
	n := 0
	if c.Name != "" {
		for _, p := range t.Pools(c) {
			n += p.Replicas
		}
	}
	return n
}

// VersionChange describes a change of the database image. It shows only the tags if the repository is the same.
func VersionChange(from, to string) Change {
	from, to = profiles.ShortImages(from, to)
	return Change{Kind: ChangeVersion, From: from, To: to}
}
