package regions

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Recall sets the changes of each run, irreversible ones first. runs must be newest first. Older versions of quorate recorded no changes;
// for their runs it compares the recorded topology with the previous one.
func Recall(states []ClusterState, runs []KnownRun) {
	read := map[string]*Topology{} // by ID
	topology := func(id string) *Topology {
		t, known := read[id]
		if !known {
			if text := topologyText(states, id); text != "" {
				t, _ = Parse([]byte(text), "") // a topology that is no longer valid is still useful
			}
			read[id] = t
		}
		return t
	}
	for i := range runs {
		run := &runs[i]
		recorded := ChangesOf(states, run.ID)
		run.Changes, run.Progress = IrreversibleFirst(recorded), progressOf(states, run.ID, recorded)
		if run.Changes != nil || run.Topology == "" {
			continue
		}
		at := slices.IndexFunc(runs[i+1:], func(r KnownRun) bool { return r.Topology != "" })
		if at < 0 || runs[i+1+at].Topology == run.Topology {
			continue
		}
		if before, after := topology(runs[i+1+at].Topology), topology(run.Topology); before != nil && after != nil {
			run.Changes = IrreversibleFirst(between(before, after))
		}
	}
}

func between(before, after *Topology) []Change {
	var out []Change
	if a, b := before.Spec.Image, after.Spec.Image; a != b && a != "" && b != "" {
		out = append(out, VersionChange(a, b))
	}
	for _, c := range after.OrderedClusters() {
		former, _ := before.ClusterByName(c.Name)
		if a, b := before.clusterReplicaCount(former), after.clusterReplicaCount(c); a != b {
			out = append(out, Change{Kind: ChangeReplicas, Where: c.Name, From: strconv.Itoa(a), To: strconv.Itoa(b)})
		}
	}
	if a, b := before.Spec.Resources, after.Spec.Resources; !sameAmounts(a.Requests, b.Requests) || !sameAmounts(a.Limits, b.Limits) {
		out = append(out, Change{Kind: ChangeResources})
	}
	if a, b := before.Spec.Storage.Size, after.Spec.Storage.Size; Bytes(a) != Bytes(b) {
		out = append(out, Change{Kind: ChangeStorage, From: a, To: b})
	}
	if a, b := before.effectiveDataQuota(), after.effectiveDataQuota(); Bytes(a) != Bytes(b) {
		out = append(out, Change{Kind: ChangeQuota, From: a, To: b})
	}
	return out
}

func sameAmounts(a, b map[string]string) bool {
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
	if a, b := tagAt(from), tagAt(to); a > 0 && b > 0 && from[:a] == to[:b] {
		from, to = from[a:], to[b:]
	}
	return Change{Kind: ChangeVersion, From: from, To: to}
}

// tagAt returns the offset of an image's tag, or 0 if it has none.
func tagAt(image string) int {
	if i := strings.LastIndexByte(image, ':') + 1; !strings.Contains(image[i:], "/") {
		return i
	}
	return 0
}
