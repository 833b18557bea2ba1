package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const (
	codeVolumeTemplatesChanged  = "volume-templates-changed"
	codeVolumeAttributesChanged = "volume-attributes-changed"
)

// claimTemplateRefusal explains a change of a running StatefulSet's volumeClaimTemplates that quorate cannot make. It also works without a
// dry run. It returns nil for any other object or change.
func claimTemplateRefusal(ps *planState, s *targetCluster, o regions.ObjectState) *Refusal {
	if !ps.stage.IsInstalled() || !o.Ref.IsBuiltinKind("StatefulSet") || o.Live == nil || s.desiredStatefulSet(o.Ref.Name) == nil {
		return nil
	}
	if o.Rejected == "" && o.ClientSide == "" && !ps.ReadOnly {
		return nil // the API server has accepted the change
	}
	live, desired := regions.PVCTemplatesOf(o.Live), regions.PVCTemplatesOf(s.desiredStatefulSet(o.Ref.Name))
	if o.Rejected != "" && o.After != nil {
		desired = regions.PVCTemplatesOf(o.After) // as the API server saw it
	}
	liveNames, desiredNames := slices.Sorted(maps.Keys(live)), slices.Sorted(maps.Keys(desired))
	list := func(names []string) string { return texts.SafeValue(cmp.Or(strings.Join(names, ", "), "none")) }
	if !slices.Equal(liveNames, desiredNames) {
		return &Refusal{
			Code: codeVolumeTemplatesChanged, Cluster: s.name,
			Message: fmt.Sprintf("%s: StatefulSet %s has the volume claim templates [%s], but the manifests specify [%s]. Kubernetes "+
				"cannot change the volumes of running pods, even if the StatefulSet is recreated", s.name, o.Ref.Name, list(liveNames),
				list(desiredNames)),
			Hint: "restore the previous volume claim templates. For another persistent directory, mount a subPath of an existing PVC. " +
				"For scratch space, add an emptyDir or ephemeral volume to the pod template",
		}
	}
	return volumeAttributesRefusal(s, o.Ref.Name, live, desired)
}

func volumeAttributesRefusal(s *targetCluster, pool string, live, desired map[string]map[string]any) *Refusal {
	const attributes = "spec.volumeAttributesClassName"
	for _, name := range slices.Sorted(maps.Keys(live)) {
		if before, after := fieldText(live[name], attributes), fieldText(desired[name], attributes); before != after {
			return &Refusal{
				Code: codeVolumeAttributesChanged, Cluster: s.name, Hint: volumeAttributesHint(s, pool, name, after),
				Message: fmt.Sprintf("%s: volumeAttributesClassName of volume claim template %s in StatefulSet %s is immutable: %s → %s",
					s.name, texts.SafeValue(name), pool, texts.SafeValue(cmp.Or(before, "none")),
					texts.SafeValue(cmp.Or(after, "none"))),
			}
		}
	}
	return nil
}

// volumeAttributesHint shows how to change the VolumeAttributesClass of the existing PVCs, where the field is mutable.
func volumeAttributesHint(s *targetCluster, pool, template, class string) string {
	const restore = "restore the previous value"
	sts := FindStatefulSet(s.state, pool)
	if sts == nil || sts.Replicas == 0 || class == "" {
		return restore
	}
	volumes := regions.PoolVolumes(s.state, pool, sts.Replicas, []regions.VolumeTemplate{{Name: template}})
	pvcs := lists.Map(volumes, func(v regions.Volume) string { return ShellQuote(v.PVC.Name) })
	patch := compactJSON(map[string]any{"spec": map[string]any{"volumeAttributesClassName": class}})
	return texts.SafeLine(fmt.Sprintf("%s, and change the PVCs instead, which restarts no pod: kubectl --context %s -n %s patch pvc %s "+
		"--type merge -p %s", restore, ShellQuote(s.spec.Context), s.spec.Namespace, strings.Join(pvcs, " "), ShellQuote(patch)))
}

// noteUnchangedPVCMetadata notes the labels and annotations of volume claim templates that an update of the StatefulSet leaves unchanged
// ([regions.WithLivePVCMetadata]).
func noteUnchangedPVCMetadata(b *planBuilder, s *targetCluster, o regions.ObjectState) {
	desired := s.desiredStatefulSet(o.Ref.Name)
	if !o.Ref.IsBuiltinKind("StatefulSet") || s.pvcTemplatesDifferFor(o.Ref.Name) {
		return // a recreated StatefulSet gets the new values
	}
	kept, wanted := regions.PVCTemplatesOf(regions.WithLivePVCMetadata(desired, o.Live)), regions.PVCTemplatesOf(desired)
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		fields := lists.Map(diffObjects(kept[name], wanted[name]), func(f FieldChange) string { return texts.SafeValue(f.Path) })
		if len(fields) == 0 {
			continue
		}
		note := fmt.Sprintf("volume claim template %s of StatefulSet %s keeps its live value of %s, because volume claim templates are "+
			"immutable. To change the labels or annotations of existing PVCs, use `kubectl label` or `kubectl annotate`",
			texts.SafeValue(name), o.Ref.Name, joinWithAnd(fields))
		if !slices.Contains(b.plan.Notes, note) {
			b.addNote(note)
		}
	}
}
