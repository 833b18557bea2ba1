package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// VolumesToCheck returns the clusters whose storage must be checked before their volumes change (Input.Offers), each with the PVCs to
// resize. It is empty if all volumes match the topology.
func VolumesToCheck(in Input) map[string][]regions.Volume {
	out := map[string][]regions.Volume{}
	for _, s := range newPlanState(in).clusters {
		small := s.volumesWithMismatch(regions.VolumeTooSmall)
		switch {
		case in.IsRollback:
		case in.NewVolumesOnly && len(s.mismatchedVolumes()) > 0:
			out[s.name] = nil
		case !in.NewVolumesOnly && len(small) > 0:
			out[s.name] = slices.DeleteFunc(small, regions.Volume.RequestsDesiredSize)
		}
	}
	return out
}

func (p *pool) desiredPVCTemplates() []regions.VolumeTemplate {
	return regions.VolumeTemplatesOf(p.cluster.desiredStatefulSet(p.name))
}

func (p *pool) livePVCTemplates() []regions.VolumeTemplate {
	if p.live == nil {
		return nil
	}
	return p.live.Volumes
}

func (p *pool) pvcTemplatesDiffer() bool {
	sts := FindStatefulSet(p.cluster.state, p.name)
	return sts != nil && PVCTemplatesDiffer(*sts, p.cluster.desiredStatefulSet(p.name))
}

// PVCTemplatesDiffer reports whether a StatefulSet's volumeClaimTemplates differ from the desired object in size or StorageClass.
func PVCTemplatesDiffer(sts regions.StatefulSetState, desired map[string]any) bool {
	return !regions.SameVolumeTemplates(regions.VolumeTemplatesOf(regions.WithVolumeTemplates(desired, sts.Volumes)),
		regions.VolumeTemplatesOf(desired))
}

func (s *targetCluster) anyPVCTemplatesDiffer() bool {
	return slices.ContainsFunc(s.pools, (*pool).pvcTemplatesDiffer)
}

func (s *targetCluster) pvcTemplatesDifferFor(name string) bool {
	return slices.ContainsFunc(s.pools, func(p *pool) bool { return p.name == name && p.pvcTemplatesDiffer() })
}

// volumesWithMismatch returns the remaining replicas' volumes that differ from the topology in one of the given ways.
func (s *targetCluster) volumesWithMismatch(mismatches ...regions.VolumeMismatch) []regions.Volume {
	var out []regions.Volume
	for _, p := range s.pools {
		out = append(out, regions.PoolVolumes(s.state, p.name, p.want, p.desiredPVCTemplates())...)
	}
	return slices.DeleteFunc(out, func(v regions.Volume) bool { return !slices.Contains(mismatches, v.Mismatch()) })
}

func (s *targetCluster) mismatchedVolumes() []regions.Volume {
	return s.volumesWithMismatch(regions.VolumeTooSmall, regions.VolumeTooLarge, regions.VolumeWrongClass)
}

func (s *targetCluster) volumesOfNewReplicas() []regions.VolumeTemplate {
	var out []regions.VolumeTemplate
	for _, p := range s.pools {
		for range p.want - p.created {
			out = append(out, p.desiredPVCTemplates()...)
		}
	}
	return out
}

// keepLivePVCTemplates makes the live volumeClaimTemplates the desired ones. A rollback affects only pods, and volumes cannot shrink.
func (s *targetCluster) keepLivePVCTemplates() {
	s.desired, s.objects = slices.Clone(s.desired), slices.Clone(s.objects)
	for _, sts := range s.state.StatefulSets {
		for i, object := range s.desired {
			if ref := RefOf(object); ref.IsBuiltinKind("StatefulSet") && ref.Name == sts.Name && PVCTemplatesDiffer(sts, object) {
				s.desired[i], s.keepsVolumes = regions.WithVolumeTemplates(object, sts.Volumes), true
			}
		}
		if object := findStatefulSetObject(s.objects, sts.Name); object != nil {
			object.After = regions.WithVolumeTemplates(object.After, sts.Volumes)
		}
	}
}

// noteMismatchedVolumes notes the volumes that still differ from the topology after this plan.
func noteMismatchedVolumes(ps *planState, b *planBuilder) {
	larger := map[string][]string{}   // clusters by their largest volume size
	templateOf := map[string]string{} // by size
	for _, s := range ps.clusters {
		switch mismatched := s.mismatchedVolumes(); {
		case len(mismatched) == 0:
		case ps.NewVolumesOnly:
			b.addNote(fmt.Sprintf("%s: %s not of the size or StorageClass that the topology specifies. After this run, use `quorate "+
				"replace --all` to move the replicas to new volumes one at a time", s.name, pvcsAreClause(mismatched)))
		case s.anyPVCTemplatesDiffer():
			noteExpansionCheckDenied(ps, b, s)
		default:
			noteUnmigratedVolumes(ps, b, s)
			if large := s.volumesWithMismatch(regions.VolumeTooLarge); len(large) > 0 {
				templateOf[largestRequest(large)] = large[0].Want.Name
				larger[largestRequest(large)] = append(larger[largestRequest(large)], s.name)
			}
		}
	}
	for _, size := range slices.Sorted(maps.Keys(larger)) {
		b.addNote(fmt.Sprintf("existing volumes in %s are larger (up to %s) than the topology specifies, so new volumes would be smaller. "+
			"To keep the current size, %s. To migrate to smaller volumes: quorate replace --all", strings.Join(larger[size], ", "),
			size, ps.setVolumeSizeHint(templateOf[size], size, larger[size])))
	}
}

// noteUnmigratedVolumes handles a cluster whose StatefulSets already have the desired volumeClaimTemplates.
func noteUnmigratedVolumes(ps *planState, b *planBuilder, s *targetCluster) {
	if class := s.volumesWithMismatch(regions.VolumeWrongClass); len(class) > 0 {
		b.addNote(fmt.Sprintf("%s: %s not in StorageClass %s yet; to migrate: quorate replace --all", s.name, pvcsAreClause(class),
			class[0].Want.Class))
	}
	for _, r := range ps.expansionRefusals(s) {
		b.addNote(r.Message + "; " + strings.Replace(r.Hint, migrateVolumesHint, "migrate to new volumes: quorate replace --all", 1))
	}
	noteExpansionCheckDenied(ps, b, s)
}

func noteExpansionCheckDenied(ps *planState, b *planBuilder, s *targetCluster) {
	if small := s.volumesWithMismatch(regions.VolumeTooSmall); len(small) > 0 && ps.ExpansionPrechecks[s.name].Denied {
		b.addNote(fmt.Sprintf("%s: %s smaller than the topology specifies. You lack the RBAC permissions to check whether expansion is "+
			"possible. To list the permissions, run `quorate rbac --mode resize`", s.name, pvcsAreClause(small)))
	}
}

// noteVolumesNotRolledBack also checks the PVCs, because an interrupted expansion has changed only those.
func noteVolumesNotRolledBack(ps *planState, b *planBuilder) {
	if !ps.IsRollback {
		return
	}
	clusters := map[string][]string{} // by the sizes that remain
	var others []string
	for _, s := range ps.clusters {
		if large := ps.volumesLargerThanRollbackTarget(s); len(large) > 0 {
			sizes := fmt.Sprintf("%s (the earlier topology specifies %s)", largestRequest(large), large[0].Want.Size)
			clusters[sizes] = append(clusters[sizes], s.name)
		} else if s.keepsVolumes {
			others = append(others, s.name)
		}
	}
	for _, sizes := range slices.Sorted(maps.Keys(clusters)) {
		b.addNote(fmt.Sprintf("the volume expansion is not rolled back, because volumes cannot shrink: the PVCs in %s stay at %s",
			joinWithAnd(clusters[sizes]), sizes))
	}
	if len(others) > 0 {
		b.addNote("volumes are not rolled back: the PVCs in " + joinWithAnd(others) + " keep their current size and StorageClass, which " +
			"differ from the earlier topology")
	}
}

func (ps *planState) volumesLargerThanRollbackTarget(s *targetCluster) []regions.Volume {
	earlier := targetCluster{desired: ps.Desired[s.name]} // keepLivePVCTemplates has changed s.desired
	var out []regions.Volume
	for _, p := range s.pools {
		out = append(out, regions.PoolVolumes(s.state, p.name, p.want, regions.VolumeTemplatesOf(earlier.desiredStatefulSet(p.name)))...)
	}
	return slices.DeleteFunc(out, func(v regions.Volume) bool { return v.Mismatch() != regions.VolumeTooLarge })
}

func (ps *planState) setVolumeSizeHint(template, size string, clusters []string) string {
	shared := len(clusters) == len(ps.clusters) && !slices.ContainsFunc(ps.clusters,
		func(s *targetCluster) bool { return s.spec.Storage.Size != "" })
	switch {
	case ps.Topology.Spec.Base != "":
		return fmt.Sprintf("set `storage: %s` in the volumeClaimTemplates of spec.base", size)
	case ps.Topology.Spec.Sidecars[template].Image != "":
		return fmt.Sprintf("set `storage: {size: %s}` under spec.sidecars.%s", size, template)
	case shared:
		return fmt.Sprintf("set `size: %s` under spec.storage", size)
	}
	return fmt.Sprintf("set `storage: {size: %s}` for %s", size, joinWithAnd(clusters))
}
