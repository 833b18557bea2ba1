package preflight

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

const admissionCheck = "pod-security"

// The codes of the check pod-security.
const (
	codeAdmissionDenied    = "admission-denied"
	codeAutopilotCPU       = "autopilot-cpu"
	codeOpenShiftFixedUser = "openshift-fixed-user"
	codeOpenShiftUnset     = "openshift-unset"
)

// checkPodSecurity checks that the namespace admits the pods. A rejection would otherwise appear only when their controller creates them.
func (ch *checker) checkPodSecurity() {
	before := len(ch.findings)
	var admitted, unknown []string
	var needOtherSCC []regions.PodAdmissionResult
	for _, t := range ch.cluster.Trials {
		pod := podTemplateOf(ch.cluster.Objects, t.Ref)
		if ch.cluster.Resources.Platform.OpenShift && t.Refused == "" && t.SCC == "" && hasFixedUser(pod) {
			needOtherSCC = append(needOtherSCC, t)
		}
		switch {
		case t.Refused != "":
			ch.addFinding(Failed, admissionCheck, fmt.Sprintf("the namespace does not admit the pods of %s: %s", t.Ref, t.Refused),
				ch.settings.SecurityHint)
		case t.Unknown == "":
			admitted = append(admitted, t.Ref.String())
		case ch.checkAutopilotCPU(t.Ref, pod):
		case t.Denied:
			ch.reportAdmissionDenial(t)
		default:
			unknown = append(unknown, t.Unknown)
		}
	}
	ch.checkOpenShiftUser(needOtherSCC)
	switch {
	case len(unknown) > 0:
		ch.addFinding(Warning, admissionCheck, "cannot check with a dry run whether the namespace admits the pods: "+
			lists.SortedUnique(unknown)[0],
			"grant permission to create pods, which the dry run needs (see `quorate rbac --mode plan`). If you cannot, check the pods "+
				"manually against the namespace's Pod Security labels (pod-security.kubernetes.io/…)")
	case len(admitted) > 0 && len(ch.findings) == before:
		ch.addFinding(OK, admissionCheck, "the namespace admits the pods of "+strings.Join(admitted, ", "), "")
	}
}

// reportAdmissionDenial fails for GKE's own policies. Other policies may deny only the dry run, whose pod differs from the real ones.
func (ch *checker) reportAdmissionDenial(t regions.PodAdmissionResult) {
	level, hint := Warning, "change the pods or the policy. The policy may deny only the dry run, in which you create a pod that has no "+
		"owner, and emptyDir volumes instead of PVCs"
	if strings.Contains(t.Unknown, "GKE Warden rejected") {
		level, hint = Failed, "change the setting that GKE names, in the topology or in your patches"
	}
	ch.addCodedFinding(level, admissionCheck, codeAdmissionDenied, fmt.Sprintf("admission control denied a dry run of the pods of %s: %s",
		t.Ref, t.Unknown), hint)
}

// checkAutopilotCPU reports whether it added a finding. It is only for pods that no dry run has admitted, because Autopilot may raise the
// requests before it validates them.
func (ch *checker) checkAutopilotCPU(ref regions.ObjectRef, pod *corev1.PodSpec) bool {
	if !ch.cluster.Resources.Platform.Autopilot || pod.Affinity == nil || pod.Affinity.PodAntiAffinity == nil ||
		len(pod.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution) == 0 {
		return false
	}
	var pool Pool
	pool.readStatefulSet(&appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Template: corev1.PodTemplateSpec{Spec: *pod}}})
	missing := regions.AutopilotAntiAffinityMilliCPU - pool.CPU
	if missing <= 0 || slices.ContainsFunc(pool.Containers, func(c ComputeResources) bool { return c.CPU == 0 }) {
		return false // Autopilot sets a missing request itself
	}
	hint := fmt.Sprintf("raise the CPU requests of %s by %dm", ref, missing)
	if t := ch.settings.Topology; t != nil && t.Spec.Base == "" && slices.Contains(t.PoolNames(), ref.Name) {
		cluster, _ := t.ClusterByName(ch.cluster.Cluster)
		path := "spec"
		if cluster.Resources.Requests["cpu"] != "" {
			path = clusterPath(t, cluster.Name)
		}
		own := t.ResourcesOf(cluster)
		if cpu, err := resource.ParseQuantity(cmp.Or(own.Requests["cpu"], own.Limits["cpu"])); err == nil {
			hint = fmt.Sprintf("set %s.resources.requests.cpu: %dm or more, and raise a lower CPU limit too", path,
				cpu.MilliValue()+missing)
		}
	}
	ch.addCodedFinding(Failed, admissionCheck, codeAutopilotCPU, fmt.Sprintf("the pods of %s request %dm CPU, but GKE Autopilot requires "+
		"%dm for pods with required anti-affinity", ref, pool.CPU, regions.AutopilotAntiAffinityMilliCPU), hint)
	return true
}

// checkOpenShiftUser does not trust a successful dry run, which OpenShift also admits under the caller's SCCs. workloads are those that
// set a user or group ID, and for whose ServiceAccount no suitable SCC was found.
func (ch *checker) checkOpenShiftUser(workloads []regions.PodAdmissionResult) {
	t := ch.settings.Topology
	if !ch.cluster.Resources.Platform.OpenShift || t == nil {
		return
	}
	hint := "set spec.podSecurity: " + regions.PodSecurityOpenShift
	isUnset := t.Spec.PodSecurity != regions.PodSecurityOpenShift
	const remove = "remove runAsUser and fsGroup from your manifests"
	switch {
	case !isUnset, t.Spec.Base != "" && t.InClusterDNSServer() == nil:
		hint = remove
	case t.Spec.Base != "":
		hint += ", and " + remove
	}
	level, other := Failed, ". Alternatively, grant their ServiceAccounts the SCC nonroot-v2"
	if !slices.ContainsFunc(workloads, func(w regions.PodAdmissionResult) bool { return !w.SCCUnknown }) {
		level, other = Warning, other+"; checking that needs permission to create localsubjectaccessreviews"
	} else if slices.ContainsFunc(ch.cluster.Replicas, regions.PodState.Running) || slices.ContainsFunc(ch.cluster.Objects, grantsSCC) {
		level = Warning // a custom SCC may have admitted them, or the overlay is about to grant one
	} else {
		other += ". If they have a custom SCC, apply with --skip-preflight"
	}
	switch {
	case len(workloads) > 0:
		names := lists.Map(workloads, func(w regions.PodAdmissionResult) string { return w.Ref.String() })
		ch.addCodedFinding(level, admissionCheck, codeOpenShiftFixedUser, "the cluster is OpenShift, whose default SCC rejects the fixed "+
			"runAsUser or fsGroup of "+strings.Join(names, ", "), hint+other)
	case isUnset && t.Spec.Base == "" && t.Spec.PodSecurity == "":
		ch.addCodedFinding(Warning, admissionCheck, codeOpenShiftUnset, "the cluster is OpenShift, which may run the pods as a user that "+
			"their manifests do not expect", hint)
	}
}

// grantsSCC reports whether the object binds one of OpenShift's SCC roles, or is a role with a rule for SCCs.
func grantsSCC(object map[string]any) bool {
	text := fmt.Sprint(object["roleRef"], object["rules"])
	return strings.Contains(text, "system:openshift:scc:") || strings.Contains(text, "securitycontextconstraints")
}

func hasFixedUser(pod *corev1.PodSpec) bool {
	if s := pod.SecurityContext; s != nil && (s.RunAsUser != nil || s.FSGroup != nil) {
		return true
	}
	return slices.ContainsFunc(slices.Concat(pod.InitContainers, pod.Containers), func(c corev1.Container) bool {
		return c.SecurityContext != nil && c.SecurityContext.RunAsUser != nil
	})
}

// podTemplateOf returns the pod template of a workload among the objects. It is empty if there is none.
func podTemplateOf(objects []map[string]any, ref regions.ObjectRef) *corev1.PodSpec {
	var workload struct {
		Spec struct {
			Template corev1.PodTemplateSpec `json:"template"`
		} `json:"spec"`
	}
	for _, object := range objects {
		metadata, _ := object["metadata"].(map[string]any)
		if object["kind"] == ref.Kind && metadata["name"] == ref.Name {
			_ = runtime.DefaultUnstructuredConverter.FromUnstructured(object, &workload) // the dry run has decoded it
		}
	}
	return &workload.Spec.Template.Spec
}
