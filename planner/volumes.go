package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// StorageAsks returns the clusters whose storage must be checked before their volumes change (Input.Offers), each with the PVCs to
// resize. It is empty if all volumes match the topology.
func StorageAsks(in Input) map[string][]regions.Volume {
	out := map[string][]regions.Volume{}
	for _, s := range newPicture(in).sites {
		small := s.volumes(regions.TooSmall)
		switch {
		case in.GoesBack:
		case in.NewDisks && len(s.misfits()) > 0:
			out[s.name] = nil
		case !in.NewDisks && len(small) > 0:
			out[s.name] = slices.DeleteFunc(small, regions.Volume.Asked)
		}
	}
	return out
}

func (p *pool) wantedVolumes() []regions.VolumeTemplate {
	return regions.VolumesOf(p.site.desiredSet(p.name))
}

func (p *pool) liveVolumes() []regions.VolumeTemplate {
	if p.live == nil {
		return nil
	}
	return p.live.Volumes
}

func (p *pool) otherVolumes() bool {
	set := FindSet(p.site.state, p.name)
	return set != nil && OtherVolumes(*set, p.site.desiredSet(p.name))
}

// OtherVolumes reports whether a StatefulSet's volumeClaimTemplates differ from the desired object in size or StorageClass.
func OtherVolumes(set regions.StatefulSetState, desired map[string]any) bool {
	return !regions.SameVolumes(regions.VolumesOf(regions.WithVolumes(desired, set.Volumes)), regions.VolumesOf(desired))
}

func (s *site) otherVolumes() bool { return slices.ContainsFunc(s.pools, (*pool).otherVolumes) }

func (s *site) makesOtherVolumes(name string) bool {
	return slices.ContainsFunc(s.pools, func(p *pool) bool { return p.name == name && p.otherVolumes() })
}

// volumes returns the remaining replicas' volumes that differ from the topology in one of the given ways.
func (s *site) volumes(ways ...regions.Fit) []regions.Volume {
	var out []regions.Volume
	for _, p := range s.pools {
		out = append(out, regions.VolumesIn(s.state, p.name, p.want, p.wantedVolumes())...)
	}
	return slices.DeleteFunc(out, func(v regions.Volume) bool { return !slices.Contains(ways, v.Fit()) })
}

func (s *site) misfits() []regions.Volume {
	return s.volumes(regions.TooSmall, regions.TooLarge, regions.OtherClass)
}

func (s *site) newVolumes() []regions.VolumeTemplate {
	var out []regions.VolumeTemplate
	for _, p := range s.pools {
		for range p.want - p.created {
			out = append(out, p.wantedVolumes()...)
		}
	}
	return out
}

// keepVolumes makes the live volumeClaimTemplates the desired ones. A rollback affects only pods, and volumes cannot shrink.
func (s *site) keepVolumes() {
	s.desired, s.objects = slices.Clone(s.desired), slices.Clone(s.objects)
	for _, set := range s.state.StatefulSets {
		for i, object := range s.desired {
			if ref := RefOf(object); ref.Is("StatefulSet") && ref.Name == set.Name && OtherVolumes(set, object) {
				s.desired[i], s.keepsVolumes = regions.WithVolumes(object, set.Volumes), true
			}
		}
		if object := findSetObject(s.objects, set.Name); object != nil {
			object.After = regions.WithVolumes(object.After, set.Volumes)
		}
	}
}

// noteVolumes notes the volumes that still differ from the topology after this plan.
func noteVolumes(pic *picture, d *draft) {
	larger := map[string][]string{} // clusters by their largest volume size
	for _, s := range pic.sites {
		switch left := s.misfits(); {
		case len(left) == 0:
		case pic.NewDisks:
			d.note(fmt.Sprintf("%s: %s not of the size or StorageClass that the topology specifies. After this run, use `quorate "+
				"replace --all` to move the replicas to new volumes one at a time", s.name, claimsAre(left)))
		case s.otherVolumes():
			noteDenied(pic, d, s)
		default:
			noteMisfits(pic, d, s)
			if large := s.volumes(regions.TooLarge); len(large) > 0 {
				larger[largest(large)] = append(larger[largest(large)], s.name)
			}
		}
	}
	for _, size := range slices.Sorted(maps.Keys(larger)) {
		d.note(fmt.Sprintf("existing volumes in %s are larger (up to %s) than the topology specifies, so new volumes would be smaller. "+
			"To keep the current size, %s. To migrate to smaller volumes: quorate replace --all", strings.Join(larger[size], ", "),
			size, pic.setVolumeSizeHint(size, larger[size])))
	}
}

// noteMisfits handles a cluster whose StatefulSets already have the desired volumeClaimTemplates.
func noteMisfits(pic *picture, d *draft, s *site) {
	if class := s.volumes(regions.OtherClass); len(class) > 0 {
		d.note(fmt.Sprintf("%s: %s not in StorageClass %s yet; to migrate: quorate replace --all", s.name, claimsAre(class),
			class[0].Want.Class))
	}
	for _, r := range pic.expansionRefusals(s) {
		d.note(r.Message + "; " + strings.Replace(r.Hint, newDisksWay, "migrate to new volumes: quorate replace --all", 1))
	}
	noteDenied(pic, d, s)
}

func noteDenied(pic *picture, d *draft, s *site) {
	if small := s.volumes(regions.TooSmall); len(small) > 0 && pic.Offers[s.name].Denied {
		d.note(fmt.Sprintf("%s: %s smaller than the topology specifies. You lack the RBAC permissions to check whether expansion is "+
			"possible. To list the permissions, run `quorate rbac --mode resize`", s.name, claimsAre(small)))
	}
}

// noteKeptVolumes also checks the PVCs, because an interrupted expansion has changed only those.
func noteKeptVolumes(pic *picture, d *draft) {
	if !pic.GoesBack {
		return
	}
	clusters := map[string][]string{} // by the sizes that remain
	var others []string
	for _, s := range pic.sites {
		if large := pic.volumesLargerThanRollbackTarget(s); len(large) > 0 {
			sizes := fmt.Sprintf("%s (the earlier topology specifies %s)", largest(large), large[0].Want.Size)
			clusters[sizes] = append(clusters[sizes], s.name)
		} else if s.keepsVolumes {
			others = append(others, s.name)
		}
	}
	for _, sizes := range slices.Sorted(maps.Keys(clusters)) {
		d.note(fmt.Sprintf("the volume expansion is not rolled back, because volumes cannot shrink: the PVCs in %s stay at %s",
			enumerate(clusters[sizes]), sizes))
	}
	if len(others) > 0 {
		d.note("volumes are not rolled back: the PVCs in " + enumerate(others) + " keep their current size and StorageClass, which " +
			"differ from the earlier topology")
	}
}

func (pic *picture) volumesLargerThanRollbackTarget(s *site) []regions.Volume {
	earlier := site{desired: pic.Desired[s.name]} // keepLivePVCTemplates has changed s.desired
	var out []regions.Volume
	for _, p := range s.pools {
		out = append(out, regions.VolumesIn(s.state, p.name, p.want, regions.VolumesOf(earlier.desiredSet(p.name)))...)
	}
	return slices.DeleteFunc(out, func(v regions.Volume) bool { return v.Fit() != regions.TooLarge })
}

func (pic *picture) setVolumeSizeHint(size string, clusters []string) string {
	shared := len(clusters) == len(pic.sites) && !slices.ContainsFunc(pic.sites, func(s *site) bool { return s.cluster.Storage.Size != "" })
	switch {
	case pic.Topology.Spec.Base != "":
		return fmt.Sprintf("set `storage: %s` in the volumeClaimTemplates of spec.base", size)
	case shared:
		return fmt.Sprintf("set `size: %s` under spec.storage", size)
	}
	return fmt.Sprintf("set `storage: {size: %s}` for %s", size, enumerate(clusters))
}
