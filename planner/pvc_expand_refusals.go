package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const migrateVolumesHint = "migrate to new volumes: `quorate apply --new-volumes-only`, then `quorate replace --all`"

// checkVolumeChanges refuses a plan that cannot give every replica the volumes in the topology. If the StatefulSets already have the
// desired volumeClaimTemplates it only adds notes, so that other changes can be applied during a volume migration.
func checkVolumeChanges(ps *planState, b *planBuilder) {
	if !ps.stage.IsInstalled() || ps.IsRollback {
		return
	}
	for _, s := range ps.clusters {
		switch {
		case s.isUnavailable():
		case ps.NewVolumesOnly:
			refuseUnknownStorageClass(ps, b, s)
		case s.anyPVCTemplatesDiffer():
			b.plan.Refusals = append(b.plan.Refusals, slices.Concat(ps.shrinkOrClassChangeRefusals(s), ps.expansionRefusals(s))...)
		}
		for _, p := range s.pools {
			refuseUnsafeRecreation(ps, b, p)
		}
	}
	noteMismatchedVolumes(ps, b)
}

func (ps *planState) shrinkOrClassChangeRefusals(s *targetCluster) []Refusal {
	refusal := Refusal{Code: "other-disks", Cluster: s.name}
	switch class, large := s.volumesWithMismatch(regions.VolumeWrongClass), s.volumesWithMismatch(regions.VolumeTooLarge); {
	case len(class) > 0:
		refusal.Message = fmt.Sprintf("%s: the topology sets StorageClass \"%s\", but %s in StorageClass \"%s\". The class of an "+
			"existing volume cannot change", s.name, class[0].Want.Class, pvcsAreClause(class), texts.SafeValue(class[0].PVC.Class))
		refusal.Hint = "restore the previous StorageClass in the topology. Alternatively, " + migrateVolumesHint
	case len(large) > 0:
		refusal.Message = fmt.Sprintf("%s: the topology sets the volume size to %s, but %s larger (up to %s): volumes cannot shrink",
			s.name, large[0].Want.Size, pvcsAreClause(large), largestRequest(large))
		refusal.Hint = ps.setVolumeSizeHint(large[0].Want.Name, largestRequest(large), []string{s.name}) + ". Alternatively, " +
			migrateVolumesHint
	default:
		return nil
	}
	return []Refusal{refusal}
}

func (ps *planState) expansionRefusals(s *targetCluster) []Refusal {
	small, offer := s.volumesWithMismatch(regions.VolumeTooSmall), ps.ExpansionPrechecks[s.name]
	if len(small) == 0 {
		return nil
	}
	refusal := func(why, hint string) []Refusal {
		return []Refusal{{Code: "cannot-grow", Cluster: s.name, Message: s.name + ": " + why, Hint: hint}}
	}
	refused := slices.DeleteFunc(slices.Clone(small), func(v regions.Volume) bool { return offer.Refused[v.PVC.Name] == "" })
	infeasible := slices.IndexFunc(small, func(v regions.Volume) bool {
		return v.RequestsDesiredSize() && v.PVC.Resize.Stage == regions.ResizeInfeasible
	})
	switch exceeded := exceededQuota(offer.Quotas, expansionStorageChanges(small, s.volumesOfNewReplicas())); {
	case offer.Problem != "":
		return refusal("cannot check whether the PVCs can be expanded: "+texts.SafeValue(offer.Problem), "re-run the command")
	case exceeded != "":
		return refusal(exceeded, "raise the ResourceQuota, or set a smaller size")
	case len(refused) > 0:
		return refusal(fmt.Sprintf("%s not allowed to expand to %s: %s", pvcsAreClause(refused), refused[0].Want.Size,
			texts.SafeValue(offer.Refused[refused[0].PVC.Name])), rejectedResizeHint(refused[0], offer.Refused[refused[0].PVC.Name]))
	case infeasible >= 0:
		v := small[infeasible]
		return refusal(fmt.Sprintf("the CSI driver cannot expand PVC %s to %s: %s", texts.SafeValue(v.PVC.Name), v.Want.Size,
			texts.SafeValue(v.PVC.Resize.Message)), InfeasibleSizeAdvice())
	}
	return ps.offlineExpansionRefusals(s, small)
}

// InfeasibleSizeAdvice returns the next step after a CSI driver has rejected a size as infeasible.
func InfeasibleSizeAdvice() string {
	return "set a size in the topology that the driver supports and run `quorate apply`. Alternatively, fix the cause of the storage " +
		"driver's error, wait up to five minutes for Kubernetes to retry the expansion, and re-run the command. If neither is " +
		"possible, " + migrateVolumesHint
}

// rejectedResizeHint returns the next step after the API server has rejected the dry run of a PVC patch.
func rejectedResizeHint(v regions.Volume, answer string) string {
	switch {
	case strings.Contains(answer, "can not be less than previous value"): // without the feature gate RecoverVolumeExpansionFailure
		return fmt.Sprintf("the storage request of a PVC can be lowered only on Kubernetes 1.32 or later. To retry the expansion, set "+
			"the size back to %s and fix the CSI driver's error. To stop expanding, set the size to %s. For any other size, %s",
			texts.SafeValue(v.PVC.Size), texts.SafeValue(v.PVC.Capacity), migrateVolumesHint)
	case strings.Contains(answer, "must support resize"): // the admission plugin PersistentVolumeClaimResize
		return "if the CSI driver supports expansion, set allowVolumeExpansion in StorageClass " + texts.SafeValue(v.PVC.Class) +
			". Otherwise, " + migrateVolumesHint
	}
	return "change the LimitRange, ResourceQuota or admission policy that rejects the request, or set a size that it allows"
}

// offlineExpansionRefusals refuses a volume that cannot be expanded online, unless the user allows restarts.
func (ps *planState) offlineExpansionRefusals(s *targetCluster, small []regions.Volume) []Refusal {
	at := slices.IndexFunc(small, func(v regions.Volume) bool { return NeedsRemount(ps.Topology, s.state, v, ps.Now) })
	if at < 0 || ps.RestartToExpand {
		return nil
	}
	return []Refusal{{
		Code: "volume-in-use", Cluster: s.name, Message: OnlineExpansionFailedMessage(small[at]),
		Hint: RestartToExpandAdvice(),
	}}
}

// RestartToExpandAdvice returns the next step if volumes cannot be expanded while they are mounted.
func RestartToExpandAdvice() string {
	return "to expand the volumes by restarting one replica at a time: quorate apply --restart-to-expand"
}

// OnlineExpansionFailedMessage explains that a volume cannot be expanded while it is mounted.
func OnlineExpansionFailedMessage(v regions.Volume) string {
	text := fmt.Sprintf("PVC %s cannot be expanded while it is mounted: its capacity is still %s (requested: %s)", v, v.PVC.Capacity,
		v.PVC.Size)
	if answer := v.PVC.Resize.Message; answer != "" {
		text += " (" + texts.SafeValue(answer) + ")"
	}
	return text
}

// expansionStorageChanges returns the quota usage that is added by expanding some PVCs and creating others.
func expansionStorageChanges(expanded []regions.Volume, created []regions.VolumeTemplate) []storageChange {
	var out []storageChange
	for _, v := range expanded {
		out = append(out, storageChange{v.PVC.Class, max(0, regions.QuantityBytes(v.Want.Size)-regions.QuantityBytes(v.PVC.Size)), 0})
	}
	for _, v := range created {
		out = append(out, storageChange{v.Class, regions.QuantityBytes(v.Size), 1})
	}
	return out
}

func refuseUnknownStorageClass(ps *planState, b *planBuilder, s *targetCluster) {
	classes := ps.ExpansionPrechecks[s.name].Classes
	wanted := lists.Map(s.volumesWithMismatch(regions.VolumeWrongClass), func(v regions.Volume) string { return v.Want.Class })
	for _, class := range lists.SortedUnique(wanted) {
		if classes != nil && !slices.Contains(classes, class) {
			b.addRefusal(Refusal{
				Code: "no-such-class", Cluster: s.name, Message: fmt.Sprintf("%s has no StorageClass \"%s\"", s.name, class),
				Hint: "use one of the cluster's StorageClasses: " + texts.SafeValue(strings.Join(classes, ", ")),
			})
		}
	}
}

// pvcsAreClause starts a sentence about PVCs in one cluster, such as "PVC a and 2 more are".
func pvcsAreClause(volumes []regions.Volume) string {
	first := texts.SafeValue(volumes[0].PVC.Name)
	if len(volumes) == 1 {
		return "PVC " + first + " is"
	}
	return fmt.Sprintf("PVC %s and %d more are", first, len(volumes)-1)
}

func largestRequest(volumes []regions.Volume) string {
	var most int64
	for _, v := range volumes {
		most = max(most, regions.QuantityBytes(v.PVC.Size))
	}
	return regions.FormatQuantity(most)
}
