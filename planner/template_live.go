package planner

import "slices"

// OtherTemplates returns the StatefulSets, as sorted <cluster>/<name>, that are missing or whose pod template differs from the desired
// one. It skips unavailable clusters.
func OtherTemplates(in Input) []string {
	var out []string
	for _, p := range newPicture(in).pools() {
		if !p.site.away() && (p.live == nil || p.templateChanged) {
			out = append(out, p.site.name+"/"+p.name)
		}
	}
	slices.Sort(out)
	return out
}
