package kube

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/regions"
)

// enforcedLevel sets a namespace's Pod Security level (KEP-2579).
const enforcedLevel = "pod-security.kubernetes.io/enforce"

// TryPods dry-runs one pod of each workload among the objects. Pod Security admission accepts any StatefulSet, and only rejects its pods
// (https://kubernetes.io/docs/concepts/security/pod-security-admission/).
func (c comparison) TryPods(ctx context.Context, scope Scope, objects []map[string]any) ([]regions.PodTrial, error) {
	var out []regions.PodTrial
	for _, object := range objects {
		t, err := c.target(ctx, object, scope.Namespace)
		if err != nil {
			continue // Compare reports this error
		}
		if trial := c.tryPod(ctx, t); trial != nil {
			out = append(out, *trial)
		}
	}
	return out, ctx.Err()
}

// refusedPods calls dryRun, and returns why the pods that the apply would create are rejected. For a new workload, the pod dry run is
// concurrent, to save a round trip. For an existing one, the result of dryRun decides whether it is needed.
func (c comparison) refusedPods(
	ctx context.Context, t target, live *unstructured.Unstructured, dryRun func() (after *unstructured.Unstructured, err error),
) (string, error) {
	var trial *regions.PodTrial
	var trying sync.WaitGroup
	if live == nil {
		trying.Go(func() { trial = c.tryPod(ctx, t) })
	}
	after, err := dryRun()
	trying.Wait()
	if live != nil && err == nil && makesPods(t.object, live, after) {
		trial = c.tryPod(ctx, t)
	}
	if trial == nil {
		return "", err
	}
	return trial.Refused, err
}

// makesPods reports whether applying an existing workload creates pods, because its template changes or a StatefulSet is incomplete. The
// replica count comes from wanted, because an apply leaves that field to ManagerRollout.
func makesPods(wanted, live, after *unstructured.Unstructured) bool {
	if after == nil || !equality.Semantic.DeepEqual(templateOf(live), templateOf(after)) {
		return true
	}
	if !isStatefulSet(live) {
		return false
	}
	replicas := liveRollout(wanted).Replicas
	ready, _, _ := unstructured.NestedInt64(live.Object, "status", "readyReplicas")
	updated, _, _ := unstructured.NestedInt64(live.Object, "status", "updatedReplicas")
	return min(int(ready), int(updated)) < replicas
}

func templateOf(workload *unstructured.Unstructured) any {
	template, _, _ := unstructured.NestedFieldNoCopy(workload.Object, "spec", "template")
	return template
}

// tryPod dry-runs a pod of a workload. It returns nil for other kinds.
func (c comparison) tryPod(ctx context.Context, t target) *regions.PodTrial {
	pod := podOf(t)
	if pod == nil {
		return nil
	}
	trial := &regions.PodTrial{Ref: t.ref}
	_, err := c.dryRunPod(ctx, t.ref.Namespace, pod)
	if err != nil && missingNamespace(err) {
		if err = c.demandsNothing(ctx, metav1.NamespaceDefault); err == nil {
			_, err = c.dryRunPod(ctx, metav1.NamespaceDefault, pod)
		}
	}
	if err == nil || strings.Contains(err.Error(), "exceeded quota") { // quota admission runs last, so the pod passed everything else
		return trial
	}
	if trial.Refused = securityRefusal(err); trial.Refused == "" {
		trial.Unknown = answer(err)
	}
	return trial
}

// dryRunPod creates the pod in a server-side dry run, and returns it as admitted. A ServiceAccount that does not exist yet is ignored.
func (c comparison) dryRunPod(ctx context.Context, namespace string, pod *corev1.Pod) (*corev1.Pod, error) {
	var admitted *corev1.Pod
	create := func(ctx context.Context) (err error) {
		admitted, err = c.clientset.CoreV1().Pods(namespace).Create(ctx, pod,
			metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}, FieldManager: ManagerQuorate})
		return err
	}
	err := c.read(ctx, "dry-run create a pod in namespace "+namespace, create)
	if err != nil && strings.Contains(err.Error(), "error looking up service account") {
		pod = pod.DeepCopy()
		pod.Spec.ServiceAccountName, pod.Spec.DeprecatedServiceAccount = "", ""
		err = c.read(ctx, "dry-run create a pod in namespace "+namespace, create)
	}
	return admitted, err
}

// demandsNothing fails if a namespace enforces its own Pod Security level instead of the cluster's default, which a new namespace would
// get.
func (c comparison) demandsNothing(ctx context.Context, name string) error {
	return c.read(ctx, "get Namespace/"+name, func(ctx context.Context) error {
		namespace, err := c.clientset.CoreV1().Namespaces().Get(ctx, name, metav1.GetOptions{})
		if err == nil && namespace.Labels[enforcedLevel] != "" {
			return errOwnLevel
		}
		return err
	})
}

var errOwnLevel = notTried("the database's namespace does not exist yet, and namespace \"default\" cannot be used for the dry run " +
	"instead, because it sets its own Pod Security level")

type notTried string

func (e notTried) Error() string { return string(e) }

// securityRefusal extracts a violation of Pod Security or of OpenShift's security context constraints from err. It returns "" for other
// errors.
func securityRefusal(err error) string {
	text := answer(err)
	for _, begins := range []string{"violates PodSecurity", "unable to validate against any security context constraint"} {
		if at := strings.Index(text, begins); at >= 0 {
			return text[at:]
		}
	}
	return ""
}

// podOf returns the pod that a workload's controller would create, with emptyDir volumes instead of PVCs. It returns nil for other kinds.
func podOf(t target) *corev1.Pod {
	switch t.ref.Kind {
	case "StatefulSet", "Deployment", "DaemonSet", "Job":
	default:
		return nil
	}
	encoded, err := json.Marshal(t.object.Object["spec"])
	if err != nil {
		return nil
	}
	var spec struct {
		Template corev1.PodTemplateSpec         `json:"template"`
		Claims   []corev1.PersistentVolumeClaim `json:"volumeClaimTemplates"`
	}
	if json.Unmarshal(encoded, &spec) != nil || len(spec.Template.Spec.Containers) == 0 {
		return nil
	}
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			GenerateName: "quorate-dry-run-", Labels: spec.Template.Labels, Annotations: spec.Template.Annotations,
		},
		Spec: spec.Template.Spec,
	}
	for _, claim := range spec.Claims {
		// As in the controller, a volumeClaimTemplate replaces a volume of the same name.
		pod.Spec.Volumes = slices.DeleteFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == claim.Name })
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{
			Name: claim.Name, VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}},
		})
	}
	return pod
}
