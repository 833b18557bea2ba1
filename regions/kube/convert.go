package kube

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/json"

	"quorate.dev/quorate/regions"
)

// assemble converts the listed objects to a ClusterState, without the state ConfigMap and the Lease.
func assemble(cluster string, scope Scope, f facts, l listing) regions.ClusterState {
	state := regions.ClusterState{
		Cluster: cluster, Region: scope.Region, ServerVersion: f.version, UID: f.uid, Sandbox: f.sandbox,
		Namespace: scope.Namespace, NamespaceExists: f.namespace, NamespaceTerminating: f.leaving, Nodes: nodeStates(f.nodes), Seen: l.seen,
	}
	if f.nodesSeen != "" {
		state.Seen["nodes"] = f.nodesSeen
	} else {
		state.NotLooked = append(state.NotLooked, regions.NotLookedNodes)
	}
	sets, ending := standing(l.sets, scope.Pools)
	state.Ending, state.LooseRevisions = ending, looseRevisions(l.revisions, scope.Pools)
	for _, set := range sets {
		state.StatefulSets = append(state.StatefulSets, setState(set, l.revisions))
	}
	zones := map[string]string{}
	for _, node := range f.nodes {
		zones[node.Name] = node.Labels[corev1.LabelTopologyZone]
	}
	for _, pod := range l.pods {
		if id, ok := replicaOf(pod, scope.Pools); ok {
			id.Cluster = cluster
			seen := podState(pod, id, scope.Container, zones)
			loose, ends := belongs(pod, id.Pool, l.sets)
			seen.Loose, seen.Terminating = loose, seen.Terminating || ends
			state.Pods = append(state.Pods, seen)
		}
	}
	for _, claim := range l.claims {
		if disk, kept := keptDisk(cluster, scope.Deployment, claim); kept {
			state.Kept = append(state.Kept, disk)
		} else if claimOfPools(claim.Name, scope.Pools, l.sets) {
			state.Claims = append(state.Claims, claimState(claim))
		}
	}
	sortState(&state)
	return state
}

func sortState(state *regions.ClusterState) {
	slices.SortFunc(state.StatefulSets, func(a, b regions.StatefulSetState) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(state.Pods, func(a, b regions.PodState) int {
		return cmp.Or(cmp.Compare(a.ID.Pool, b.ID.Pool), cmp.Compare(a.ID.Ordinal, b.ID.Ordinal))
	})
	slices.SortFunc(state.Claims, func(a, b regions.ClaimState) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(state.Kept, func(a, b regions.KeptDisk) int { return cmp.Compare(a.Claim, b.Claim) })
}

func nodeStates(nodes []corev1.Node) []regions.NodeState {
	var states []regions.NodeState
	for _, node := range nodes {
		states = append(states, regions.NodeState{
			Name: node.Name, Zone: node.Labels[corev1.LabelTopologyZone],
			Region: node.Labels[corev1.LabelTopologyRegion], Ready: isReady(&node),
			Cordoned: node.Spec.Unschedulable, Leaving: node.DeletionTimestamp != nil,
		})
	}
	slices.SortFunc(states, func(a, b regions.NodeState) int { return cmp.Compare(a.Name, b.Name) })
	return states
}

func setState(set *appsv1.StatefulSet, revisions []*appsv1.ControllerRevision) regions.StatefulSetState {
	state := regions.StatefulSetState{
		Name: set.Name, UID: string(set.UID), ResourceVersion: set.ResourceVersion,
		Generation: set.Generation, ObservedGeneration: set.Status.ObservedGeneration,
		Service:           set.Spec.ServiceName,
		Replicas:          1, // the default of apps/v1
		OnDelete:          set.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType,
		Parallel:          set.Spec.PodManagementPolicy == appsv1.ParallelPodManagement,
		CurrentRevision:   set.Status.CurrentRevision,
		UpdateRevision:    set.Status.UpdateRevision,
		AvailableReplicas: int(set.Status.AvailableReplicas),
		ReadyReplicas:     int(set.Status.ReadyReplicas),
		MinReadySeconds:   int(set.Spec.MinReadySeconds),
		Revisions:         revisionsOf(set, revisions),
		ReplicasManagers:  owners(set.ManagedFields, replicasPath()),
		PartitionManagers: owners(set.ManagedFields, partitionPath()),
		ReplicasTime:      writtenAt(set.ManagedFields, replicasPath(), ""),
		TemplateWriters:   templateWriters(set.ManagedFields),
		Epoch:             epochOf(set),
		AppliedBy:         appliedBy(set),
	}
	for _, template := range set.Spec.VolumeClaimTemplates {
		volume := regions.VolumeTemplate{Name: template.Name, Size: template.Spec.Resources.Requests.Storage().String()}
		if class := template.Spec.StorageClassName; class != nil {
			volume.Class = *class
		}
		state.Volumes = append(state.Volumes, volume)
	}
	if keeps := set.Spec.PersistentVolumeClaimRetentionPolicy; keeps != nil {
		state.TakesClaims = keeps.WhenDeleted == appsv1.DeletePersistentVolumeClaimRetentionPolicyType
		state.DropsClaims = keeps.WhenScaled == appsv1.DeletePersistentVolumeClaimRetentionPolicyType
	}
	if set.Spec.Replicas != nil {
		state.Replicas = int(*set.Spec.Replicas)
	}
	if rolling := set.Spec.UpdateStrategy.RollingUpdate; rolling != nil && rolling.Partition != nil {
		state.Partition = int(*rolling.Partition)
	}
	return state
}

// revisionsOf returns the StatefulSet's ControllerRevisions, oldest first.
func revisionsOf(set *appsv1.StatefulSet, all []*appsv1.ControllerRevision) []regions.Revision {
	var revisions []regions.Revision
	for _, revision := range all {
		if owner := metav1.GetControllerOf(revision); owner != nil && owner.UID == set.UID {
			revisions = append(revisions, revisionState(revision))
		}
	}
	sortRevisions(revisions)
	return revisions
}

// revisionTemplate returns the pod template in a StatefulSet's ControllerRevision, or nil if the data is not a patch of the form
// {"spec":{"template":{…,"$patch":"replace"}}} (kubernetes, stateful_set_utils.go getPatch).
func revisionTemplate(raw []byte) map[string]any {
	var patch struct {
		Spec struct {
			Template map[string]any `json:"template"`
		} `json:"spec"`
	}
	if json.Unmarshal(raw, &patch) != nil {
		return nil
	}
	delete(patch.Spec.Template, "$patch")
	return patch.Spec.Template
}

// claimOfPools reports whether a PVC belongs to one of the pools. If the pool's StatefulSet exists, the PVC must match one of its
// volumeClaimTemplates. Pass all StatefulSets of the namespace, because the PVC may belong to an unrelated one.
func claimOfPools(claim string, pools []string, sets []*appsv1.StatefulSet) bool {
	names := slices.Clone(pools)
	for _, set := range sets {
		names = append(names, set.Name)
	}
	pool, ordinal, ok := regions.ClaimReplica(claim, names)
	template := strings.TrimSuffix(claim, fmt.Sprintf("-%s-%d", pool, ordinal))
	return ok && slices.Contains(pools, pool) && mayBeTemplate(template, pool, sets)
}

func mayBeTemplate(template, pool string, sets []*appsv1.StatefulSet) bool {
	i := slices.IndexFunc(sets, func(set *appsv1.StatefulSet) bool { return set.Name == pool })
	return i < 0 || slices.ContainsFunc(sets[i].Spec.VolumeClaimTemplates, func(claim corev1.PersistentVolumeClaim) bool {
		return claim.Name == template
	})
}

func podState(pod *corev1.Pod, id regions.ReplicaID, container string, zones map[string]string) regions.PodState {
	state := regions.PodState{
		ID: id, UID: string(pod.UID), ResourceVersion: pod.ResourceVersion, Revision: pod.Labels[appsv1.ControllerRevisionHashLabelKey],
		Phase: string(pod.Status.Phase), Terminating: pod.DeletionTimestamp != nil, Created: pod.CreationTimestamp.Time,
		Node: pod.Spec.NodeName, Zone: cmp.Or(pod.Labels[corev1.LabelTopologyZone], zones[pod.Spec.NodeName]),
	}
	for _, condition := range pod.Status.Conditions {
		switch at := condition.LastTransitionTime.Time; {
		case condition.Type != corev1.PodReady && condition.Type != corev1.PodScheduled:
		case condition.Status != corev1.ConditionTrue: // an unscheduled pod has no Ready condition
			state.DownSince = at
		case condition.Type == corev1.PodReady:
			state.Ready, state.ReadySince = true, at
		}
	}
	for _, ip := range pod.Status.PodIPs {
		state.IPs = append(state.IPs, ip.IP)
	}
	if name := databaseContainer(pod, container); name != "" {
		state.Image, state.Restarts = containerFacts(pod, name)
	}
	state.Waiting, state.WaitingMessage = waiting(pod)
	return state
}

// databaseContainer returns name if the pod has such a container, and otherwise the name of its first container.
func databaseContainer(pod *corev1.Pod, name string) string {
	for _, container := range pod.Spec.Containers {
		if container.Name == name {
			return name
		}
	}
	if len(pod.Spec.Containers) == 0 {
		return ""
	}
	return pod.Spec.Containers[0].Name
}

func containerFacts(pod *corev1.Pod, name string) (image string, restarts int) {
	for _, container := range pod.Spec.Containers {
		if container.Name == name {
			image = container.Image
		}
	}
	for _, status := range pod.Status.ContainerStatuses {
		if status.Name == name {
			restarts = int(status.RestartCount)
		}
	}
	return image, restarts
}

// waiting returns why a pod is unschedulable or a container cannot start, init containers first. It ignores the transient reasons of a
// normal start.
func waiting(pod *corev1.Pod) (reason, message string) {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse {
			return cmp.Or(condition.Reason, corev1.PodReasonUnschedulable), condition.Message
		}
	}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		blocked := status.State.Waiting
		if blocked == nil {
			continue
		}
		switch blocked.Reason {
		case "", "ContainerCreating", "PodInitializing":
		default:
			return blocked.Reason, fmt.Sprintf("container %s: %s", status.Name, blocked.Message)
		}
	}
	return "", ""
}
