package kube

import (
	"context"
	"fmt"
	"strconv"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	quantity "k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// The label of probes and their pods; its value is the deployment. They have no other label, so that no selector of a
// database finds them.
const probeLabel = "quorate.dev/preflight"

// probeContainer is the name of the container that listens.
const probeContainer = "probe"

// quorateProgram is the path of quorate in its images, the name server's as well as the probe's.
const quorateProgram = "/usr/local/bin/quorate"

// Probe is a pod that listens, and in which commands of quorate can be run, for a short time. It belongs to a Job, whose
// deadline the cluster enforces: even if whoever started it is gone, the pod ends then, and both are removed.
type Probe struct {
	Deployment, Namespace string
	Name                  string // of the Job, unique
	Image                 string // one of quorate
	Ports                 []int
	Lasts                 time.Duration
	// NamespaceUser leaves the pod's user to the namespace, as OpenShift wants it.
	NamespaceUser bool
}

// ProbeState is how far a probe has come.
type ProbeState struct {
	Pod     string // its name, empty while there is none
	Address string // its IP once it runs
	Listens bool   // its node found it listening; never true if the node may not reach its pods
	Waits   string // what it waits for, as the cluster says
	Ended   string // how it ended, if it did
}

// probeJobs runs probes: pods that live for a short time, in which connections are tried.
type probeJobs struct {
	*connection
	commands commands
}

// StartProbe makes the Job. The probe must be ended even if this fails: an answer may have been lost.
func (j probeJobs) StartProbe(ctx context.Context, p Probe) error {
	return j.request(ctx, "create probe Job "+p.Namespace+"/"+p.Name, func(ctx context.Context) error {
		_, err := j.clientset.BatchV1().Jobs(p.Namespace).Create(ctx, p.job(), metav1.CreateOptions{FieldManager: ManagerQuorate})
		return err
	})
}

// ProbeState looks at the probe's pod.
func (j probeJobs) ProbeState(ctx context.Context, p Probe) (ProbeState, error) {
	pods, err := j.probePods(ctx, p)
	if err != nil {
		return ProbeState{}, err
	}
	if len(pods) == 0 {
		return ProbeState{Waits: "the pod has not been created yet"}, nil
	}
	return probeStateOf(&pods[0]), nil
}

func probeStateOf(pod *corev1.Pod) ProbeState {
	out := ProbeState{Pod: pod.Name}
	for _, s := range pod.Status.ContainerStatuses {
		switch {
		case s.State.Waiting != nil:
			out.Waits = joined(s.State.Waiting.Reason, s.State.Waiting.Message)
		case s.State.Terminated != nil:
			out.Ended = joined(s.State.Terminated.Reason, s.State.Terminated.Message)
		case s.Name == probeContainer: // containers that others put beside it do not count
			out.Listens = s.Ready
		}
	}
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodScheduled && condition.Status == corev1.ConditionFalse {
			out.Waits = joined(condition.Reason, condition.Message)
		}
	}
	switch pod.Status.Phase {
	case corev1.PodSucceeded, corev1.PodFailed:
		out.Ended = joined(string(pod.Status.Phase), out.Ended, pod.Status.Message)
	case corev1.PodRunning:
		if out.Ended == "" && out.Waits == "" {
			out.Address = pod.Status.PodIP
		}
	default: // it waits, as said above
	}
	return out
}

// joined joins what is not empty with colons.
func joined(parts ...string) string {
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

// EndProbe deletes the Job, and with it its pods. It is no error if there is none.
func (j probeJobs) EndProbe(ctx context.Context, p Probe) error {
	background, now := metav1.DeletePropagationBackground, int64(0)
	err := j.repeated(ctx, "delete probe Job "+p.Namespace+"/"+p.Name, func(ctx context.Context) error {
		return j.clientset.BatchV1().Jobs(p.Namespace).Delete(ctx, p.Name,
			metav1.DeleteOptions{PropagationPolicy: &background, GracePeriodSeconds: &now})
	})
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// ProbeLeft returns how many pods of the probe are left.
func (j probeJobs) ProbeLeft(ctx context.Context, p Probe) (int, error) {
	pods, err := j.probePods(ctx, p)
	return len(pods), err
}

func (j probeJobs) probePods(ctx context.Context, p Probe) ([]corev1.Pod, error) {
	var list *corev1.PodList
	err := j.read(ctx, "list pods of probe Job "+p.Namespace+"/"+p.Name, func(ctx context.Context) (err error) {
		list, err = j.clientset.CoreV1().Pods(p.Namespace).List(ctx, metav1.ListOptions{LabelSelector: batchv1.JobNameLabel + "=" + p.Name})
		return err
	})
	if err != nil {
		return nil, err
	}
	return list.Items, nil
}

// ExecProbe runs quorate in the probe's pod, and returns what it printed. A command that failed is an error.
func (j probeJobs) ExecProbe(ctx context.Context, p Probe, pod string, args []string) (string, error) {
	result, err := j.commands.Exec(ctx, ExecRequest{
		Namespace: p.Namespace, Pod: pod, Container: probeContainer, Argv: append([]string{quorateProgram}, args...),
	})
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("cluster %s: quorate in pod %s/%s exited with code %d: %s", j.name, p.Namespace, pod, result.ExitCode,
			result.Stderr)
	}
	return result.Stdout, err
}

// job returns the probe's Job, whose pod keeps to Pod Security level restricted, asks for next to nothing, and mounts no token.
func (p Probe) job() *batchv1.Job {
	seconds, none, grace := int64(p.Lasts.Seconds()), int32(0), int64(1)
	labels := map[string]string{probeLabel: p.Deployment}
	return &batchv1.Job{
		ObjectMeta: metav1.ObjectMeta{Name: p.Name, Namespace: p.Namespace, Labels: labels},
		Spec: batchv1.JobSpec{
			ActiveDeadlineSeconds: &seconds, TTLSecondsAfterFinished: &none, BackoffLimit: &none,
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: p.pod(&grace)},
		},
	}
}

func (p Probe) pod(grace *int64) corev1.PodSpec {
	no, yes, user := false, true, int64(65532)
	args := []string{"probe", "listen"}
	for _, port := range p.Ports {
		args = append(args, "--port="+strconv.Itoa(port))
	}
	last := intstr.FromInt(p.Ports[len(p.Ports)-1]) // reach.Listen opens them in order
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
			Name: probeContainer, Image: p.Image, Command: []string{quorateProgram}, Args: args, ImagePullPolicy: corev1.PullIfNotPresent,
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
