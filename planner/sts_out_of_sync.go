package planner

import "slices"

// StatefulSetsOutOfSync returns the StatefulSets, as sorted <cluster>/<name>, that are missing or whose pod template differs from the
// desired one. It skips unavailable clusters.
func StatefulSetsOutOfSync(in Input) []string {
	var out []string
	for _, p := range newPlanState(in).everyPool() {
		if !p.cluster.isUnavailable() && (p.live == nil || p.templateChanged) {
			out = append(out, p.cluster.name+"/"+p.name)
		}
	}
	slices.Sort(out)
	return out
}
