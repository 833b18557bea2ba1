package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// summarise completes a plan with its counts and its digest.
func summarise(pic *picture, d *draft) {
	notePromise(pic, d)
	sum := &d.plan.Summary
	for _, o := range d.plan.Objects {
		switch o.Action {
		case ActionCreate:
			sum.Create++
		case ActionUpdate:
			sum.Update++
		case ActionDelete:
			sum.Delete++
		}
	}
	for _, s := range d.plan.Steps {
		sum.Disruptive += len(s.Disrupts)
	}
	for _, p := range pic.pools() {
		if !p.site.away() && !d.plan.Destroys && !d.plan.Discards && len(d.plan.Leaving()) == 0 {
			sum.Added += max(0, p.want-p.replicas()-p.staysOut())
		}
	}
	sum.Removed = len(pic.departing())
	if len(d.plan.Steps) > 0 {
		d.plan.Preamble = pic.describeLockAcquisition()
	}
	d.plan.Digest = digest(pic.Input, d.plan)
}

// describeLockAcquisition returns the plan's preamble: what a run does before its first step.
func (pic *picture) describeLockAcquisition() []string {
	clusters := map[string][]string{} // namespace → clusters
	for _, s := range pic.sites {
		if s.away() {
			continue
		}
		clusters[s.cluster.Namespace] = append(clusters[s.cluster.Namespace], s.name)
	}
	var out []string
	for _, namespace := range slices.Sorted(maps.Keys(clusters)) {
		out = append(out, fmt.Sprintf("Acquire the deployment lock (Lease %s/%s) in %s", namespace,
			regions.RecordName(pic.Topology.Metadata.Name), strings.Join(clusters[namespace], ", ")))
	}
	return out
}
