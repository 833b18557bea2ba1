package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// refuseFractionalSizes refuses an installation or a change that introduces a size that is not a whole number of bytes. A size that
// the deployment already uses in any cluster is accepted, so that it can still be updated, scaled and repaired, and so that an
// interrupted expansion can resume.
func refuseFractionalSizes(pic *picture, d *draft) {
	if pic.GoesBack || !pic.CheckManifests {
		return
	}
	var reported []string
	for _, p := range pic.pools() {
		for _, v := range p.wantedVolumes() {
			problem, hint := regions.FractionalSize(v.Size)
			if problem == "" || p.site.away() || slices.Contains(reported, v.Size) || pic.usesVolumeSize(regions.Bytes(v.Size)) {
				continue
			}
			reported = append(reported, v.Size)
			d.refuse(Refusal{
				Code: regions.CodeFractionalSize, Cluster: p.site.name, Hint: hint,
				Message: fmt.Sprintf("%s: StatefulSet %s, volume %s: %s", p.site.name, p.name, regions.InLine(v.Name), problem),
			})
		}
	}
	quota := pic.Topology.Spec.DataQuota
	if problem, hint := regions.FractionalSize(quota); problem != "" && pic.introducesQuota(regions.Bytes(quota)) {
		d.refuse(Refusal{Code: regions.CodeFractionalSize, Message: "dataQuota " + problem, Hint: hint})
	}
}

// usesVolumeSize reports whether a StatefulSet or a PVC of the deployment already requests this size.
func (pic *picture) usesVolumeSize(bytes int64) bool {
	return slices.ContainsFunc(pic.pools(), func(p *pool) bool {
		claims := regions.VolumesIn(p.site.state, p.name, p.created, p.wantedVolumes())
		return slices.ContainsFunc(p.liveVolumes(), func(v regions.VolumeTemplate) bool { return regions.Bytes(v.Size) == bytes }) ||
			slices.ContainsFunc(claims, func(v regions.Volume) bool { return regions.Bytes(v.Claim.Size) == bytes })
	})
}

// introducesQuota reports whether the plan installs the database with this quota, or changes to it before any StatefulSet has it.
func (pic *picture) introducesQuota(bytes int64) bool {
	applied := slices.ContainsFunc(pic.pools(), func(p *pool) bool {
		set := findSetObject(p.site.objects, p.name)
		return set != nil && configuredQuota(pic.Topology, pic.Profile, podTemplate(set.Live)) == bytes
	})
	return !applied && (!pic.initialised || slices.ContainsFunc(pic.quotaChanges(), func(q quotaChange) bool { return q.to == bytes }))
}
