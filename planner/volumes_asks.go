package planner

import "quorate.dev/quorate/regions"

// StorageAsks returns the clusters that have to be asked before their volumes change (Input.Offers), each with the claims that would be
// given another size. It is empty where all volumes are as the topology says.
func StorageAsks(in Input) map[string][]regions.Volume {
	out := map[string][]regions.Volume{}
	for _, p := range newPicture(in).pools() {
		for _, v := range p.volumes() {
			switch fit := v.Fit(); {
			case fit == regions.TooSmall && !v.Asked():
				out[p.site.name] = append(out[p.site.name], v)
			case fit != "" && (p.otherVolumes() || in.NewDisks) && out[p.site.name] == nil:
				out[p.site.name] = []regions.Volume{}
			}
		}
	}
	return out
}

// wantedVolumes returns the volume templates of the topology.
func (p *pool) wantedVolumes() []regions.VolumeTemplate {
	return regions.VolumesOf(p.site.desiredSet(p.name))
}

// volumes returns those of the replicas that stay.
func (p *pool) volumes() []regions.Volume {
	return regions.VolumesIn(p.site.state, p.name, p.want, p.wantedVolumes())
}

// otherVolumes reports whether the StatefulSet exists, and makes volumes of another size or class than the topology says.
func (p *pool) otherVolumes() bool {
	set, desired := FindSet(p.site.state, p.name), p.site.desiredSet(p.name)
	return set != nil && !regions.SameVolumes(regions.VolumesOf(regions.WithVolumes(desired, set.Volumes)), p.wantedVolumes())
}
