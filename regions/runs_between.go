package regions

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Recall adds to runs, newest first, what they set out to change, irreversible changes first. Runs of former versions did not put that on
// record: where their topology and the one before it are still there, the difference tells.
func Recall(states []ClusterState, runs []KnownRun) {
	read := map[string]*Topology{} // by ID
	topology := func(id string) *Topology {
		t, known := read[id]
		if !known {
			if text := topologyText(states, id); text != "" {
				t, _ = Parse([]byte(text), "") // one that is no longer valid tells as much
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

// between says what a topology changes of the one before it.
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

// VersionChange is a change of the database's image: by its tags, unless it comes from elsewhere too.
func VersionChange(from, to string) Change {
	if a, b := tagAt(from), tagAt(to); a > 0 && b > 0 && from[:a] == to[:b] {
		from, to = from[a:], to[b:]
	}
	return Change{Kind: ChangeVersion, From: from, To: to}
}

// tagAt is where an image's tag begins; 0: it has none.
func tagAt(image string) int {
	if i := strings.LastIndexByte(image, ':') + 1; !strings.Contains(image[i:], "/") {
		return i
	}
	return 0
}
