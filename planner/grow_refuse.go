package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

const newDisksWay = "migrate to new volumes: `quorate apply --new-volumes-only`, then `quorate replace --all`"

// checkVolumes refuses a plan that cannot give every replica the volumes in the topology. If the StatefulSets already have the desired
// volumeClaimTemplates it only adds notes, so that other changes can be applied during a volume migration.
func checkVolumes(pic *picture, d *draft) {
	if !pic.initialised || pic.GoesBack {
		return
	}
	for _, s := range pic.sites {
		switch {
		case s.away():
		case pic.NewDisks:
			refuseUnknownClass(pic, d, s)
		case s.otherVolumes():
			d.plan.Refusals = append(d.plan.Refusals, slices.Concat(pic.shrinkOrClassChangeRefusals(s), pic.expansionRefusals(s))...)
		}
		for _, p := range s.pools {
			refuseRemake(pic, d, p)
		}
	}
	noteVolumes(pic, d)
}

func (pic *picture) shrinkOrClassChangeRefusals(s *site) []Refusal {
	refusal := Refusal{Code: "other-disks", Cluster: s.name}
	switch class, large := s.volumes(regions.OtherClass), s.volumes(regions.TooLarge); {
	case len(class) > 0:
		refusal.Message = fmt.Sprintf("%s: the topology sets StorageClass \"%s\", but %s in StorageClass \"%s\". The class of an "+
			"existing volume cannot change", s.name, class[0].Want.Class, claimsAre(class), regions.InLine(class[0].Claim.Class))
		refusal.Hint = "restore the previous StorageClass in the topology. Alternatively, " + newDisksWay
	case len(large) > 0:
		refusal.Message = fmt.Sprintf("%s: the topology sets the volume size to %s, but %s larger (up to %s): volumes cannot shrink",
			s.name, large[0].Want.Size, claimsAre(large), largest(large))
		refusal.Hint = pic.setVolumeSizeHint(largest(large), []string{s.name}) + ". Alternatively, " + newDisksWay
	default:
		return nil
	}
	return []Refusal{refusal}
}

func (pic *picture) expansionRefusals(s *site) []Refusal {
	small, offer := s.volumes(regions.TooSmall), pic.Offers[s.name]
	if len(small) == 0 {
		return nil
	}
	cannot := func(why, hint string) []Refusal {
		return []Refusal{{Code: "cannot-grow", Cluster: s.name, Message: s.name + ": " + why, Hint: hint}}
	}
	refused := slices.DeleteFunc(slices.Clone(small), func(v regions.Volume) bool { return offer.Refused[v.Claim.Name] == "" })
	infeasible := slices.IndexFunc(small, func(v regions.Volume) bool {
		return v.Asked() && v.Claim.Resize.Stage == regions.ResizeInfeasible
	})
	switch short := exceededQuota(offer.Quotas, expansionDemand(small, s.newVolumes())); {
	case offer.Problem != "":
		return cannot("cannot check whether the PVCs can be expanded: "+regions.InLine(offer.Problem), "re-run the command")
	case short != "":
		return cannot(short, "raise the ResourceQuota, or set a smaller size")
	case len(refused) > 0:
		return cannot(fmt.Sprintf("%s not allowed to expand to %s: %s", claimsAre(refused), refused[0].Want.Size,
			regions.InLine(offer.Refused[refused[0].Claim.Name])), rejectedResizeHint(refused[0], offer.Refused[refused[0].Claim.Name]))
	case infeasible >= 0:
		v := small[infeasible]
		return cannot(fmt.Sprintf("the CSI driver cannot expand PVC %s to %s: %s", regions.InLine(v.Claim.Name), v.Want.Size,
			regions.InLine(v.Claim.Resize.Answer)), InfeasibleSizeAdvice())
	}
	return pic.offlineExpansionRefusals(s, small)
}

// InfeasibleSizeHint is the earlier wording of InfeasibleSizeAdvice, kept for API compatibility.
const InfeasibleSizeHint = "set a size in the topology that the driver supports and run `quorate apply`; or fix the cause, wait up to " +
	"five minutes for the resizer to retry, and re-run; or move to new disks: `quorate apply --new-disks`, then `quorate replace --all`"

// InfeasibleSizeAdvice returns the next step after a CSI driver has rejected a size as infeasible.
func InfeasibleSizeAdvice() string {
	return "set a size in the topology that the driver supports and run `quorate apply`. Alternatively, fix the cause of the storage " +
		"driver's error, wait up to five minutes for Kubernetes to retry the expansion, and re-run the command. If neither is " +
		"possible, " + newDisksWay
}

// rejectedResizeHint returns the next step after the API server has rejected the dry run of a PVC patch.
func rejectedResizeHint(v regions.Volume, answer string) string {
	switch {
	case strings.Contains(answer, "can not be less than previous value"): // without the feature gate RecoverVolumeExpansionFailure
		return fmt.Sprintf("the storage request of a PVC can be lowered only on Kubernetes 1.32 or later. To retry the expansion, set "+
			"the size back to %s and fix the CSI driver's error. To stop expanding, set the size to %s. For any other size, %s",
			regions.InLine(v.Claim.Size), regions.InLine(v.Claim.Capacity), newDisksWay)
	case strings.Contains(answer, "must support resize"): // the admission plugin PersistentVolumeClaimResize
		return "if the CSI driver supports expansion, set allowVolumeExpansion in StorageClass " + regions.InLine(v.Claim.Class) +
			". Otherwise, " + newDisksWay
	}
	return "change the LimitRange, ResourceQuota or admission policy that rejects the request, or set a size that it allows"
}

// offlineExpansionRefusals refuses a volume that cannot be expanded online, unless the user allows restarts.
func (pic *picture) offlineExpansionRefusals(s *site, small []regions.Volume) []Refusal {
	at := slices.IndexFunc(small, func(v regions.Volume) bool { return NeedsRemount(pic.Topology, s.state, v, pic.Now) })
	if at < 0 || pic.RestartToGrow {
		return nil
	}
	return []Refusal{{Code: "volume-in-use", Cluster: s.name, Message: NotWhileMounted(small[at]), Hint: RestartToExpandAdvice()}}
}

// RestartToGrowHint is the earlier wording of RestartToExpandAdvice, kept for API compatibility.
const RestartToGrowHint = "to go on with one restart at a time: quorate apply --restart-to-grow"

// RestartToExpandAdvice returns the next step if volumes cannot be expanded while they are mounted.
func RestartToExpandAdvice() string {
	return "to expand the volumes by restarting one replica at a time: quorate apply --restart-to-expand"
}

// NotWhileMounted explains that a volume cannot be expanded while it is mounted.
func NotWhileMounted(v regions.Volume) string {
	text := fmt.Sprintf("PVC %s cannot be expanded while it is mounted: its capacity is still %s (requested: %s)", v, v.Claim.Capacity,
		v.Claim.Size)
	if answer := v.Claim.Resize.Answer; answer != "" {
		text += " (" + regions.InLine(answer) + ")"
	}
	return text
}

// expansionDemand returns the quota usage that is added by expanding some PVCs and creating others.
func expansionDemand(expanded []regions.Volume, created []regions.VolumeTemplate) []storageChange {
	var out []storageChange
	for _, v := range expanded {
		out = append(out, storageChange{v.Claim.Class, max(0, regions.Bytes(v.Want.Size)-regions.Bytes(v.Claim.Size)), 0})
	}
	for _, v := range created {
		out = append(out, storageChange{v.Class, regions.Bytes(v.Size), 1})
	}
	return out
}

func refuseUnknownClass(pic *picture, d *draft, s *site) {
	classes := pic.Offers[s.name].Classes
	for _, v := range s.volumes(regions.OtherClass) {
		if classes != nil && !slices.Contains(classes, v.Want.Class) {
			d.refuse(Refusal{
				Code: "no-such-class", Cluster: s.name, Message: fmt.Sprintf("%s has no StorageClass \"%s\"", s.name, v.Want.Class),
				Hint: "use one of the cluster's StorageClasses: " + regions.InLine(strings.Join(classes, ", ")),
			})
			return
		}
	}
}

// claimsAre starts a sentence about PVCs in one cluster, such as "PVC a and 2 more are".
func claimsAre(volumes []regions.Volume) string {
	first := regions.InLine(volumes[0].Claim.Name)
	if len(volumes) == 1 {
		return "PVC " + first + " is"
	}
	return fmt.Sprintf("PVC %s and %d more are", first, len(volumes)-1)
}

func largest(volumes []regions.Volume) string {
	var most int64
	for _, v := range volumes {
		most = max(most, regions.Bytes(v.Claim.Size))
	}
	return regions.SizeText(most)
}
