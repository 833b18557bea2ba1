package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// refuseFractionalSizes refuses an installation or a change that introduces a size that is not a whole number of bytes. A size that
// the deployment already uses in any cluster is accepted, so that it can still be updated, scaled and repaired, and so that an
// interrupted expansion can resume.
func refuseFractionalSizes(ps *planState, b *planBuilder) {
	if ps.IsRollback || !ps.CheckManifests {
		return
	}
	var reported []string
	for _, p := range ps.everyPool() {
		for _, v := range p.desiredPVCTemplates() {
			problem, hint := regions.ExplainFractionalSize(v.Size)
			if problem == "" || p.cluster.isUnavailable() || slices.Contains(reported,
				v.Size) || ps.usesVolumeSize(regions.QuantityBytes(v.Size)) {
				continue
			}
			reported = append(reported, v.Size)
			b.addRefusal(Refusal{
				Code: load.CodeFractionalSize, Cluster: p.cluster.name, Hint: hint,
				Message: fmt.Sprintf("%s: StatefulSet %s, volume %s: %s", p.cluster.name, p.name, texts.SafeValue(v.Name), problem),
			})
		}
	}
	quota := ps.Topology.Spec.DataQuota
	if problem, hint := regions.ExplainFractionalSize(quota); problem != "" && ps.introducesDataQuota(regions.QuantityBytes(quota)) {
		b.addRefusal(Refusal{Code: load.CodeFractionalSize, Message: "dataQuota " + problem, Hint: hint})
	}
}

// usesVolumeSize reports whether a StatefulSet or a PVC of the deployment already requests this size.
func (ps *planState) usesVolumeSize(bytes int64) bool {
	return slices.ContainsFunc(ps.everyPool(), func(p *pool) bool {
		pvcs := regions.PoolVolumes(p.cluster.state, p.name, p.created, p.desiredPVCTemplates())
		return slices.ContainsFunc(p.livePVCTemplates(),
			func(v regions.VolumeTemplate) bool { return regions.QuantityBytes(v.Size) == bytes }) ||
			slices.ContainsFunc(pvcs, func(v regions.Volume) bool { return regions.QuantityBytes(v.PVC.Size) == bytes })
	})
}

// introducesDataQuota reports whether the plan installs the database with this quota, or changes to it before any StatefulSet has it.
func (ps *planState) introducesDataQuota(bytes int64) bool {
	applied := slices.ContainsFunc(ps.everyPool(), func(p *pool) bool {
		sts := findStatefulSetObject(p.cluster.objects, p.name)
		return sts != nil && configuredQuota(ps.Topology, ps.Profile, podTemplate(sts.Live)) == bytes
	})
	return !applied &&
		(!ps.stage.IsInstalled() || slices.ContainsFunc(ps.quotaChanges(), func(q quotaChange) bool { return q.to == bytes }))
}
