package kube

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func isStatefulSet(object *unstructured.Unstructured) bool {
	return object.GetKind() == "StatefulSet" && object.GroupVersionKind().Group == appsv1.GroupName
}

func replicasJSONKeys() []string { return []string{"spec", "replicas"} }

func rollingUpdateJSONKeys() []string { return []string{"spec", "updateStrategy", "rollingUpdate"} }

func partitionJSONKeys() []string { return append(rollingUpdateJSONKeys(), "partition") }

// withoutRolloutFields removes replicas and partition from a StatefulSet that already exists.
func withoutRolloutFields(object, live *unstructured.Unstructured) *unstructured.Unstructured {
	if live == nil || !isStatefulSet(object) {
		return object
	}
	out := object.DeepCopy()
	unstructured.RemoveNestedField(out.Object, replicasJSONKeys()...)
	unstructured.RemoveNestedField(out.Object, partitionJSONKeys()...)
	rolling, found, err := unstructured.NestedMap(out.Object, rollingUpdateJSONKeys()...)
	if err == nil && found && len(rolling) == 0 {
		unstructured.RemoveNestedField(out.Object, rollingUpdateJSONKeys()...)
	}
	return withLiveRepairStrategy(out, live)
}

// withLiveRolloutFields copies the live replicas and partition into a dry run's result. The dry run drops them if ManagerQuorate is still
// their only owner, which a real apply avoids.
func withLiveRolloutFields(after, live *unstructured.Unstructured) *unstructured.Unstructured {
	if live == nil || !isStatefulSet(after) {
		return after
	}
	out := after.DeepCopy()
	if replicas, found, err := unstructured.NestedFieldCopy(live.Object, replicasJSONKeys()...); err == nil && found {
		_ = unstructured.SetNestedField(out.Object, replicas, replicasJSONKeys()...) // spec is a map, because the server returned it
	}
	strategy, _, _ := unstructured.NestedString(out.Object, "spec", "updateStrategy", "type")
	if strategy == string(appsv1.OnDeleteStatefulSetStrategyType) {
		return out
	}
	dropped := partitionJSONKeys()
	if _, kept, _ := unstructured.NestedFieldNoCopy(out.Object, rollingUpdateJSONKeys()...); !kept {
		dropped = rollingUpdateJSONKeys() // the defaults next to the partition were dropped too
	}
	if value, found, err := unstructured.NestedFieldCopy(live.Object, dropped...); err == nil && found {
		_ = unstructured.SetNestedField(out.Object, value, dropped...) // as above
	}
	return out
}

// readRolloutFields applies the apps/v1 defaults of 1 replica and partition 0.
func readRolloutFields(live *unstructured.Unstructured) RolloutFields {
	replicas, found, err := unstructured.NestedInt64(live.Object, replicasJSONKeys()...)
	if err != nil || !found {
		replicas = 1
	}
	partition, _, _ := unstructured.NestedInt64(live.Object, partitionJSONKeys()...)
	return RolloutFields{Replicas: int(replicas), Partition: int(partition)}
}

// isOwnedByRolloutManager reports whether ManagerRollout owns both replicas and partition.
func isOwnedByRolloutManager(live *unstructured.Unstructured) bool {
	managed := live.GetManagedFields()
	return slices.Contains(fieldOwners(managed, replicasPath()), ManagerRollout) &&
		slices.Contains(fieldOwners(managed, partitionPath()), ManagerRollout)
}

// isPartitionPinned reports whether a template change would restart no pods. That is also true for OnDelete.
func isPartitionPinned(live *unstructured.Unstructured) bool {
	strategy, _, _ := unstructured.NestedString(live.Object, "spec", "updateStrategy", "type")
	rollout := readRolloutFields(live)
	return strategy == string(appsv1.OnDeleteStatefulSetStrategyType) || rollout.Partition >= rollout.Replicas
}
