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

// buildClusterState converts the listed objects to a ClusterState, without the state ConfigMap and the Lease.
func buildClusterState(cluster string, scope Scope, info clusterInfo, l workloadObjects) regions.ClusterState {
	state := regions.ClusterState{
		Cluster: cluster, Region: scope.Region, ServerVersion: info.version, UID: info.uid, Sandbox: info.sandbox,
		Namespace: scope.Namespace, NamespaceExists: info.namespaceExists, NamespaceTerminating: info.namespaceTerminating,
		Nodes: toNodeStates(info.nodes), Seen: l.resourceVersions, Pools: scope.Pools, ReadPool: scope.ReadPool,
	}
	if info.nodesResourceVersion != "" {
		state.Seen["nodes"] = info.nodesResourceVersion
	} else {
		state.Forbidden = append(state.Forbidden, regions.UnreadNodes)
	}
	statefulSets, terminating := splitTerminatingStatefulSets(l.statefulSets, scope.Pools)
	state.Terminating, state.OrphanedRevisions = terminating, orphanedRevisions(l.revisions, scope.Pools)
	for _, sts := range statefulSets {
		state.StatefulSets = append(state.StatefulSets, toStatefulSetState(sts, l.revisions))
	}
	zones := map[string]string{}
	for _, node := range info.nodes {
		zones[node.Name] = node.Labels[corev1.LabelTopologyZone]
	}
	for _, pod := range l.pods {
		if id, ok := podReplicaID(pod, scope.Pools); ok {
			id.Cluster = cluster
			observed := toPodState(pod, id, scope.Container, zones)
			orphaned, doomed := classifyPodOwnership(pod, id.Pool, l.statefulSets)
			observed.Orphaned, observed.Terminating = orphaned, observed.Terminating || doomed
			state.Pods = append(state.Pods, observed)
		}
	}
	for _, pvc := range l.pvcs {
		if disk, isRetained := parseRetainedPVC(cluster, scope.Deployment, pvc); isRetained {
			state.RetainedPVCs = append(state.RetainedPVCs, disk)
		} else if isPVCOfPools(pvc.Name, scope.Pools, l.statefulSets) {
			state.PVCs = append(state.PVCs, toPVCState(pvc))
		}
	}
	sortClusterState(&state)
	return state
}

func sortClusterState(state *regions.ClusterState) {
	slices.SortFunc(state.StatefulSets, func(a, b regions.StatefulSetState) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(state.Pods, func(a, b regions.PodState) int {
		return cmp.Or(cmp.Compare(a.ID.Pool, b.ID.Pool), cmp.Compare(a.ID.Ordinal, b.ID.Ordinal))
	})
	slices.SortFunc(state.PVCs, func(a, b regions.PVCState) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(state.RetainedPVCs, func(a, b regions.RetainedVolume) int { return cmp.Compare(a.PVC, b.PVC) })
}

func toNodeStates(nodes []corev1.Node) []regions.NodeState {
	var states []regions.NodeState
	for _, node := range nodes {
		state := regions.NodeState{
			Name: node.Name, Zone: node.Labels[corev1.LabelTopologyZone],
			Region: node.Labels[corev1.LabelTopologyRegion], Ready: isNodeReady(&node),
			Cordoned: node.Spec.Unschedulable, Leaving: node.DeletionTimestamp != nil,
			OutOfService: slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService }),
		}
		for _, c := range node.Status.Conditions {
			if c.Type == corev1.NodeReady && !state.Ready {
				state.Unreachable, state.NotReadySince = c.Status == corev1.ConditionUnknown, c.LastTransitionTime.Time
			}
		}
		states = append(states, state)
	}
	slices.SortFunc(states, func(a, b regions.NodeState) int { return cmp.Compare(a.Name, b.Name) })
	return states
}

func toStatefulSetState(sts *appsv1.StatefulSet, revisions []*appsv1.ControllerRevision) regions.StatefulSetState {
	state := regions.StatefulSetState{
		Name: sts.Name, UID: string(sts.UID), ResourceVersion: sts.ResourceVersion,
		Generation: sts.Generation, ObservedGeneration: sts.Status.ObservedGeneration,
		Service:           sts.Spec.ServiceName,
		Replicas:          1, // the default of apps/v1
		OnDelete:          sts.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType,
		Parallel:          sts.Spec.PodManagementPolicy == appsv1.ParallelPodManagement,
		CurrentRevision:   sts.Status.CurrentRevision,
		UpdateRevision:    sts.Status.UpdateRevision,
		AvailableReplicas: int(sts.Status.AvailableReplicas),
		ReadyReplicas:     int(sts.Status.ReadyReplicas),
		MinReadySeconds:   int(sts.Spec.MinReadySeconds),
		Revisions:         ownedRevisions(sts, revisions),
		ReplicasManagers:  fieldOwners(sts.ManagedFields, replicasPath()),
		PartitionManagers: fieldOwners(sts.ManagedFields, partitionPath()),
		ReplicasTime:      fieldWriteTime(sts.ManagedFields, replicasPath(), ""),
		TemplateWriters:   foreignPodTemplateFields(sts.ManagedFields),
		Epoch:             statefulSetEpoch(sts),
		AppliedBy:         detectGitOpsTool(sts),
	}
	for _, template := range sts.Spec.VolumeClaimTemplates {
		state.Volumes = append(state.Volumes, regions.VolumeTemplate{
			Name: template.Name, Size: template.Spec.Resources.Requests.Storage().String(), Class: storageClassOf(&template),
		})
	}
	if retention := sts.Spec.PersistentVolumeClaimRetentionPolicy; retention != nil {
		state.TakesPVCs = retention.WhenDeleted == appsv1.DeletePersistentVolumeClaimRetentionPolicyType
		state.DropsPVCs = retention.WhenScaled == appsv1.DeletePersistentVolumeClaimRetentionPolicyType
	}
	if sts.Spec.Replicas != nil {
		state.Replicas = int(*sts.Spec.Replicas)
	}
	if rolling := sts.Spec.UpdateStrategy.RollingUpdate; rolling != nil && rolling.Partition != nil {
		state.Partition = int(*rolling.Partition)
	}
	if state.Repairing = isOnDeleteForRepair(string(sts.Spec.UpdateStrategy.Type), sts.ManagedFields); state.Repairing {
		state.Partition = state.Replicas
	}
	return state
}

// ownedRevisions returns the StatefulSet's ControllerRevisions, oldest first.
func ownedRevisions(sts *appsv1.StatefulSet, all []*appsv1.ControllerRevision) []regions.Revision {
	var revisions []regions.Revision
	for _, revision := range all {
		if owner := metav1.GetControllerOf(revision); owner != nil && owner.UID == sts.UID {
			revisions = append(revisions, toRevisionState(revision))
		}
	}
	sortRevisions(revisions)
	return revisions
}

// parseRevisionTemplate returns the pod template in a StatefulSet's ControllerRevision, or nil if the data is not a patch of the form
// {"spec":{"template":{…,"$patch":"replace"}}} (kubernetes, stateful_set_utils.go getPatch).
func parseRevisionTemplate(raw []byte) map[string]any {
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

// isPVCOfPools reports whether a PVC belongs to one of the pools. If the pool's StatefulSet exists, the PVC must match one of its
// volumeClaimTemplates. Pass all StatefulSets of the namespace, because the PVC may belong to an unrelated one.
func isPVCOfPools(pvc string, pools []string, statefulSets []*appsv1.StatefulSet) bool {
	names := slices.Clone(pools)
	for _, sts := range statefulSets {
		names = append(names, sts.Name)
	}
	pool, ordinal, ok := regions.ParsePVCName(pvc, names)
	template := strings.TrimSuffix(pvc, fmt.Sprintf("-%s-%d", pool, ordinal))
	return ok && slices.Contains(pools, pool) && matchesVolumeClaimTemplate(template, pool, statefulSets)
}

func matchesVolumeClaimTemplate(template, pool string, statefulSets []*appsv1.StatefulSet) bool {
	i := slices.IndexFunc(statefulSets, func(sts *appsv1.StatefulSet) bool { return sts.Name == pool })
	return i < 0 || slices.ContainsFunc(statefulSets[i].Spec.VolumeClaimTemplates, func(pvc corev1.PersistentVolumeClaim) bool {
		return pvc.Name == template
	})
}

func toPodState(pod *corev1.Pod, id regions.ReplicaID, container string, zones map[string]string) regions.PodState {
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
	if name := databaseContainerName(pod, container); name != "" {
		state.Image, state.Restarts = containerImageAndRestarts(pod, name)
		observeContainers(pod, name, &state)
	}
	state.Waiting, state.WaitingMessage = podWaitingReason(pod)
	state.StartFailure = FindStartFailure(pod)
	observeCrashLoop(pod, databaseContainerName(pod, container), &state)
	return state
}

// databaseContainerName returns name if the pod has such a container, and otherwise the name of its first container.
func databaseContainerName(pod *corev1.Pod, name string) string {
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

func containerImageAndRestarts(pod *corev1.Pod, name string) (image string, restarts int) {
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

// observeContainers sets the states of the containers that the kubelet has reported.
func observeContainers(pod *corev1.Pod, database string, state *regions.PodState) {
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		reported := regions.ContainerRunning
		switch {
		case status.State.Running != nil:
		case status.State.Waiting != nil, status.State.Terminated != nil:
			reported = regions.ContainerStopped
		default:
			continue
		}
		switch {
		case status.Name == database:
			state.Container = reported
		case state.Sidecars != nil:
			state.Sidecars[status.Name] = reported
		case !state.Ready:
			state.Sidecars = map[string]regions.ContainerState{status.Name: reported}
		}
	}
}

// podWaitingReason returns why a pod is unschedulable or a container cannot start, init containers first. It ignores the transient
// reasons of a normal start.
func podWaitingReason(pod *corev1.Pod) (reason, message string) {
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
