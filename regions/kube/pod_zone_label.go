package kube

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// detectZoneLabelCopy checks whether the API server copies a node's zone label to its pods. An existing replica with the label proves it,
// but one without may predate the feature. In that case it dry-runs a pod with nodeName set, which the admission plugin labels on
// creation (kubernetes, plugin/pkg/admission/podtopologylabels/admission.go, admitPod).
//
// If the check is not possible, unknown gives the reason.
func (o stateObserver) detectZoneLabelCopy(ctx context.Context, scope Scope, info clusterInfo,
	l workloadObjects,
) (found regions.ZoneLabelCopy, unknown string) {
	for _, pod := range l.pods {
		if _, ours := podReplicaID(pod, scope.Pools); ours && pod.Labels[corev1.LabelTopologyZone] != "" {
			return regions.ZoneCopied, ""
		}
	}
	if info.nodesResourceVersion == "" {
		return "", "no permission to list nodes"
	}
	i := slices.IndexFunc(info.nodes, func(n corev1.Node) bool { return n.Labels[corev1.LabelTopologyZone] != "" })
	if i < 0 {
		return "", "no node has label " + corev1.LabelTopologyZone
	}
	if scope.ReadOnly {
		return "", "the check needs a dry run of a pod creation, which read-only mode does not allow"
	}
	namespace := metav1.NamespaceDefault
	if info.namespaceExists {
		namespace = scope.Namespace
	}
	admitted, err := o.dryRunPodOnNode(ctx, namespace, info.nodes[i].Name)
	switch {
	case err != nil:
		return "", fmt.Sprintf("the dry run of a pod in namespace %s failed: %v", namespace, err)
	case admitted.Labels[corev1.LabelTopologyZone] == info.nodes[i].Labels[corev1.LabelTopologyZone]:
		return regions.ZoneCopied, ""
	}
	return regions.ZoneNotCopied, ""
}

func (o stateObserver) dryRunPodOnNode(ctx context.Context, namespace, node string) (*corev1.Pod, error) {
	var pod *corev1.Pod
	err := o.doRead(ctx, "create a pod (dry run) on node "+node, func(ctx context.Context) (err error) {
		pod, err = o.clientset.CoreV1().Pods(namespace).Create(ctx, newZoneCheckPod(node), metav1.CreateOptions{
			DryRun: []string{metav1.DryRunAll}, FieldManager: ManagerQuorate,
		})
		return err
	})
	return pod, err
}

// newZoneCheckPod returns a pod for dry runs that meets the restricted Pod Security level, so that every namespace admits it.
func newZoneCheckPod(node string) *corev1.Pod {
	no, yes := false, true
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{GenerateName: "quorate-dry-run-"},
		Spec: corev1.PodSpec{
			NodeName: node, AutomountServiceAccountToken: &no, RestartPolicy: corev1.RestartPolicyNever,
			SecurityContext: &corev1.PodSecurityContext{
				RunAsNonRoot: &yes, SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
			},
			Containers: []corev1.Container{{
				Name: "never", Image: "never-pulled",
				SecurityContext: &corev1.SecurityContext{
					AllowPrivilegeEscalation: &no, Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
				},
			}},
		},
	}
}
