package kube

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	quantity "k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// probeLabel has the deployment's name as its value. Probes have none of the replicas' labels, so that no database selector matches them.
const probeLabel = "quorate.dev/preflight"

const probeContainerName = "probe"

// ProbeNonceVariable is the environment variable with Probe.Nonce. It is not a flag, because an older image would reject that.
const ProbeNonceVariable = "QUORATE_PROBE_NONCE"

// quorateBinaryPath is the same in the DNS server and probe images.
const quorateBinaryPath = "/usr/local/bin/quorate"

// Probe is a short-lived pod that listens on ports and runs quorate commands, for connectivity checks. Its Job has a deadline, so the
// cluster removes both even if quorate exits.
type Probe struct {
	Deployment, Namespace string
	Name                  string // the Job's unique name
	Image                 string // a quorate image
	Ports                 []int
	Duration              time.Duration
	// NamespaceUser omits runAsUser, so that OpenShift can assign a UID from the namespace's range.
	NamespaceUser bool
	// Nonce is what the pod replies to identify itself.
	Nonce string
	// Labels are added to the pod.
	Labels map[string]string
	// HostNetwork runs the pod in its node's network namespace, which needs the Pod Security level privileged.
	HostNetwork bool
	// Replica, if set, provides the pod's node selector, node affinity, tolerations and image pull Secrets.
	Replica *corev1.PodSpec
}

// ProbeState is the status of a probe's pod.
type ProbeState struct {
	Pod     string // empty until the pod exists
	Address string // the pod's IP, once it is running
	Listens bool   // the readiness probe passed; never true if the kubelet cannot reach the pod
	Waits   string // why the pod is pending
	Ended   string // why the pod terminated, if it did
	JobUID  string
}

// probeRunner manages the Jobs of connectivity probes.
type probeRunner struct {
	*connection
	executor podExecutor
}

// StartProbe creates the Job. Call DeleteProbe even if this fails, because only the response may have been lost.
func (j probeRunner) StartProbe(ctx context.Context, p Probe) error {
	return j.doRequest(ctx, "create probe Job "+p.Namespace+"/"+p.Name, func(ctx context.Context) error {
		_, err := j.clientset.BatchV1().Jobs(p.Namespace).Create(ctx, p.newJob(), metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
}

// ProbeState returns the status of the probe's pod.
func (j probeRunner) ProbeState(ctx context.Context, p Probe) (ProbeState, error) {
	pods, err := j.listProbePods(ctx, p)
	if err != nil {
		return ProbeState{}, err
	}
	if len(pods) == 0 {
		return ProbeState{Waits: "the pod has not been created yet"}, nil
	}
	state := toProbeState(&pods[0])
	state.Waits = joinReasons(state.Waits, workloadReader{j.connection}.describePendingEvents(ctx, &pods[0]))
	if failure := FindStartFailure(&pods[0]); failure.Permanent {
		state.Ended = failure.Reason
	}
	return state, nil
}

func toProbeState(pod *corev1.Pod) ProbeState {
	out := ProbeState{Pod: pod.Name, JobUID: pod.Labels[batchv1.ControllerUidLabel]}
	for _, s := range pod.Status.ContainerStatuses {
		switch {
		case s.State.Waiting != nil:
			out.Waits = joinNonEmpty(s.State.Waiting.Reason, s.State.Waiting.Message)
		case s.State.Terminated != nil:
			out.Ended = joinNonEmpty(s.State.Terminated.Reason, s.State.Terminated.Message)
		case s.Name == probeContainerName: // ignore injected sidecars
			out.Listens = s.Ready
		}
	}
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse {
			out.Waits = joinNonEmpty(condition.Reason, condition.Message)
		}
	}
	switch pod.Status.Phase {
	case corev1.PodSucceeded, corev1.PodFailed:
		out.Ended = joinNonEmpty(string(pod.Status.Phase), out.Ended, pod.Status.Message)
	case corev1.PodRunning:
		if out.Ended == "" && out.Waits == "" {
			out.Address = pod.Status.PodIP
		}
	default: // pending; Waits is already set
	}
	return out
}

// joinNonEmpty joins the non-empty parts with colons.
func joinNonEmpty(parts ...string) string {
	text := ""
	for _, part := range parts {
		switch {
		case part == "":
		case text == "":
			text = part
		default:
			text += ": " + part
		}
	}
	return text
}

// DeleteProbe deletes the Job and its pods, if they exist.
func (j probeRunner) DeleteProbe(ctx context.Context, p Probe) error {
	background, now := metav1.DeletePropagationBackground, int64(0)
	err := j.doWithRetry(ctx, "delete probe Job "+p.Namespace+"/"+p.Name, func(ctx context.Context) error {
		return j.clientset.BatchV1().Jobs(p.Namespace).Delete(ctx, p.Name,
			metav1.DeleteOptions{PropagationPolicy: &background, GracePeriodSeconds: &now})
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// CountProbePods returns how many of the probe's pods still exist.
func (j probeRunner) CountProbePods(ctx context.Context, p Probe) (int, error) {
	pods, err := j.listProbePods(ctx, p)
	return len(pods), err
}

func (j probeRunner) listProbePods(ctx context.Context, p Probe) ([]corev1.Pod, error) {
	var list *corev1.PodList
	err := j.doRead(ctx, "list pods of probe Job "+p.Namespace+"/"+p.Name, func(ctx context.Context) (err error) {
		list, err = j.clientset.CoreV1().Pods(p.Namespace).List(ctx, metav1.ListOptions{LabelSelector: batchv1.JobNameLabel + "=" + p.Name})
		return err
	})
	if err != nil {
		return nil, err
	}
	return list.Items, nil
}

// ExecProbe runs quorate in the probe's pod and returns its stdout. A non-zero exit code is an error.
func (j probeRunner) ExecProbe(ctx context.Context, p Probe, pod string, args []string) (string, error) {
	result, err := j.executor.execUnguarded(ctx, ExecRequest{
		Namespace: p.Namespace, Pod: pod, Container: probeContainerName, Argv: append([]string{quorateBinaryPath}, args...),
	})
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("cluster %s: quorate in pod %s/%s exited with code %d: %s", j.name, p.Namespace, pod, result.ExitCode,
			result.Stderr)
	}
	return result.Stdout, err
}

// newJob returns the probe's Job. Its pod requests minimal resources, mounts no token and, unless it is in the host network, meets the
// restricted Pod Security level.
func (p Probe) newJob() *batchv1.Job {
	seconds, zero, grace := int64(p.Duration.Seconds()), int32(0), int64(1)
	labels := map[string]string{probeLabel: p.Deployment}
	podLabels, spec := maps.Clone(labels), p.podSpec(&grace)
	maps.Copy(podLabels, p.Labels)
	p.setNetworkAndPlacement(&spec)
	return &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Name: p.Name, Namespace: p.Namespace, Labels: labels},
		Spec: batchv1.JobSpec{
			ActiveDeadlineSeconds: &seconds, TTLSecondsAfterFinished: &zero, BackoffLimit: &zero,
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: podLabels}, Spec: spec},
		},
	}
}

func (p Probe) setNetworkAndPlacement(spec *corev1.PodSpec) {
	container := &spec.Containers[0]
	if p.Nonce != "" {
		container.Env = []corev1.EnvVar{{Name: ProbeNonceVariable, Value: p.Nonce}}
	}
	if p.HostNetwork {
		spec.HostNetwork, spec.DNSPolicy = true, corev1.DNSClusterFirstWithHostNet
		for _, port := range p.Ports { // so that the scheduler picks a node on which they are free
			container.Ports = append(container.Ports, corev1.ContainerPort{ContainerPort: int32(port)}) //nolint:gosec // a port number
		}
	} else if slices.Min(p.Ports) < 1024 { // the restricted level allows this sysctl
		spec.SecurityContext.Sysctls = []corev1.Sysctl{{Name: "net.ipv4.ip_unprivileged_port_start", Value: "0"}}
	}
	if from := p.Replica; from != nil {
		spec.NodeSelector, spec.Tolerations, spec.ImagePullSecrets = from.NodeSelector, from.Tolerations, from.ImagePullSecrets
		if from.Affinity != nil {
			spec.Affinity = &corev1.Affinity{NodeAffinity: from.Affinity.NodeAffinity}
		}
	}
}

func (p Probe) podSpec(grace *int64) corev1.PodSpec {
	no, yes, user := false, true, int64(65532)
	args := []string{"probe", "listen"}
	for _, port := range p.Ports {
		args = append(args, "--port="+strconv.Itoa(port))
	}
	last := intstr.FromInt(p.Ports[len(p.Ports)-1]) // reach.Listen opens the ports in order
	runAs := &user
	if p.NamespaceUser {
		runAs = nil
	}
	return corev1.PodSpec{
		RestartPolicy: corev1.RestartPolicyNever, AutomountServiceAccountToken: &no, EnableServiceLinks: &no,
		TerminationGracePeriodSeconds: grace,
		SecurityContext: &corev1.PodSecurityContext{
			RunAsNonRoot: &yes, RunAsUser: runAs, SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
		Containers: []corev1.Container{{
			Name: probeContainerName, Image: p.Image, Command: []string{quorateBinaryPath}, Args: args,
			ImagePullPolicy:          corev1.PullIfNotPresent,
			TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
			ReadinessProbe: &corev1.Probe{
				ProbeHandler: corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: last}}, PeriodSeconds: 1, TimeoutSeconds: 3,
				FailureThreshold: 1,
			},
			Resources: corev1.ResourceRequirements{
				Requests: corev1.ResourceList{
					corev1.ResourceCPU: quantity.MustParse("10m"), corev1.ResourceMemory: quantity.MustParse("32Mi"),
				},
				Limits: corev1.ResourceList{
					corev1.ResourceCPU: quantity.MustParse("200m"), corev1.ResourceMemory: quantity.MustParse("128Mi"),
				},
			},
			SecurityContext: &corev1.SecurityContext{
				AllowPrivilegeEscalation: &no, ReadOnlyRootFilesystem: &yes,
				Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			},
		}},
	}
}
