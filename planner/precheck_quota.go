package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// storageChange is a change in ResourceQuota usage: a PVC that is created (count 1), expanded (0) or deleted (-1).
type storageChange struct {
	class        string
	bytes, count int64
}

func (ps *planState) plannedStorageChanges(plan *Plan, s *targetCluster) []storageChange {
	var out []storageChange
	for _, step := range plan.Steps {
		if step.Cluster != s.name {
			continue
		}
		retained := ps.pvcsRetainedBy(step)
		out = append(out, retentionStorageChanges(retained)...)
		defaultClass := ""
		if len(retained) > 0 {
			defaultClass = retained[0].Class
		}
		for _, pvc := range ps.pvcsCreatedBy(step) {
			class, size := cmp.Or(fieldText(pvc, "spec.storageClassName"), defaultClass), fieldText(pvc, "spec.resources.requests.storage")
			out = append(out, storageChange{class, regions.QuantityBytes(size), 1})
		}
		out = append(out, ps.storageAddedByStep(plan, s, step)...)
	}
	return out
}

// retentionStorageChanges returns the effect of retaining the PVs of these PVCs. A retained PVC requests the PV's capacity, which can be
// far more than the original request.
func retentionStorageChanges(pvcs []regions.PVCState) []storageChange {
	var out []storageChange
	for _, pvc := range pvcs {
		out = append(out, storageChange{pvc.Class, -regions.QuantityBytes(pvc.Size), -1})
		if hasVolume(pvc) {
			out = append(out, storageChange{pvc.Class, regions.QuantityBytes(cmp.Or(pvc.Capacity, pvc.Size)), 1})
		}
	}
	return out
}

// storageAddedByStep returns the effect of a step that expands a PVC or adds replicas.
func (ps *planState) storageAddedByStep(plan *Plan, s *targetCluster, step Step) []storageChange {
	var out []storageChange
	for _, pvc := range s.state.PVCs {
		if more := regions.QuantityBytes(step.Payload.Size) - regions.QuantityBytes(pvc.Size); pvc.Name == step.Payload.PVC && more > 0 {
			out = append(out, storageChange{pvc.Class, more, 0})
		}
	}
	if step.Traits().Replicas != EffectAdds || step.Payload.Replaces {
		return out
	}
	for _, id := range step.Payload.Targets {
		if len(replicaPVCs(s.state, id)) > 0 && !slices.Contains(plan.RemovedReplicas(), id) {
			continue
		}
		for _, template := range ps.findPool(id).desiredPVCTemplates() {
			out = append(out, storageChange{template.Class, regions.QuantityBytes(template.Size), 1})
		}
	}
	return out
}

// exceededQuota describes the first ResourceQuota that these changes exceed (Kubernetes documentation, "Storage Resource Quota"); empty:
// none. A quota that is already over its limit denies a new PVC even if the total does not rise.
func exceededQuota(quotas []regions.Quota, changes []storageChange) string {
	for _, q := range quotas {
		class, resource, perClass := strings.Cut(q.Resource, ".storageclass.storage.k8s.io/")
		if !perClass {
			resource = strings.TrimPrefix(q.Resource, "count/")
		}
		needed, requests, text := q.Used, false, regions.FormatQuantity
		for _, change := range changes {
			var amount int64
			switch {
			case perClass && change.class != class:
			case resource == "requests.storage":
				amount = change.bytes
			case resource == "persistentvolumeclaims":
				amount, text = change.count, func(n int64) string { return strconv.FormatInt(n, 10) }
			}
			needed, requests = needed+amount, requests || amount > 0
		}
		if requests && needed > q.Hard {
			return fmt.Sprintf("ResourceQuota %s limits %s to %s, but %s would be needed", texts.SafeValue(q.Name),
				texts.SafeValue(q.Resource), text(q.Hard), text(needed))
		}
	}
	return ""
}

// quotaBlockingRecreation describes a ResourceQuota that would deny recreating a deleted StatefulSet or pod; empty: none. A quota admits
// the objects that exist when it is lowered, but not their replacements.
func quotaBlockingRecreation(quotas []regions.Quota, state regions.ClusterState, writes []regions.PlannedWrite) string {
	for _, write := range writes {
		for _, q := range quotas {
			needed := q.Used
			switch {
			case write.Action == regions.WriteCreate && write.Object.IsBuiltinKind("StatefulSet") &&
				q.Resource == "count/statefulsets.apps":
			case write.Action != regions.WriteReplacementPod:
				continue
			case q.Resource == "pods" || q.Resource == "count/pods":
				if !slices.ContainsFunc(state.AllPods(), func(p regions.PodState) bool { return p.ID.Pod() == write.Object.Name }) {
					needed++
				}
			case !strings.HasSuffix(q.Resource, "cpu") && !strings.HasSuffix(q.Resource, "memory"):
				continue
			}
			if needed > q.Hard {
				return fmt.Sprintf("%s %s could not be recreated: it would exceed ResourceQuota %s for %s", write.Object.Kind,
					texts.SafeValue(write.Object.Name), texts.SafeValue(q.Name), texts.SafeValue(q.Resource))
			}
		}
	}
	return ""
}
