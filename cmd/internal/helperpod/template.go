// Package helperpod runs the database's tools in temporary pods, and streams files to and from them. A helper pod has the database's
// image, to which an init container adds the quorate binary (package podtools).
//
// Start with [NewTemplate] and [Template.NewPod]. [Pod] runs commands and transfers files, [Snapshots] runs a profile's snapshot commands,
// and [Workspaces] implements the engine's port with both. [Backup] and [Verification] implement `quorate backup create` and `verify`.
package helperpod

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/cmd/internal/podtools"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// WorkDir is where a helper pod mounts its PVC or emptyDir.
const WorkDir = "/quorate/work"

const (
	sourceDir   = "/quorate/source"
	toolsDir    = "/quorate/tools"
	toolsBinary = toolsDir + "/quorate"
	// imageBinary is the path of quorate in its own image.
	imageBinary   = "/usr/local/bin/quorate"
	containerName = "helper"
)

// An abandoned pod exits after idleTimeout without a command, and after maxLifetime even if a command hangs.
const (
	idleTimeout = 2 * time.Hour
	maxLifetime = 24 * time.Hour
)

// ErrNoImage means that the topology names no quorate image.
var ErrNoImage = errors.New("spec.helperImage is not set. Set it to an image of this quorate version that all clusters can pull")

// Template is the desired configuration of a replica, from which helper pods are derived.
type Template struct {
	deployment, namespace, helperImage string
	replica                            regions.ReplicaID
	set                                appsv1.StatefulSet
	database                           corev1.Container
	data                               manifest.DataVolume
	dataErr                            error // why data is unknown; only pods with a PVC need it
}

// NewTemplate finds a replica's StatefulSet among the desired objects of its cluster.
func NewTemplate(t *regions.Topology, objects []map[string]any, replica regions.ReplicaID) (*Template, error) {
	if t.HelperImage() == "" {
		return nil, ErrNoImage
	}
	return newTemplate(t, objects, replica)
}

func newTemplate(t *regions.Topology, objects []map[string]any, replica regions.ReplicaID) (*Template, error) {
	at := slices.IndexFunc(objects, func(o map[string]any) bool {
		metadata, _ := o["metadata"].(map[string]any)
		return o["kind"] == "StatefulSet" && metadata["name"] == replica.Pool
	})
	if at < 0 {
		return nil, fmt.Errorf("cluster %s: the topology has no StatefulSet %s", replica.Cluster, texts.SafeValue(replica.Pool))
	}
	cluster, _ := t.ClusterByName(replica.Cluster)
	workload := manifest.NewWorkload(t, cluster, objects[at], objects)
	out := &Template{deployment: t.Metadata.Name, namespace: cluster.Namespace, helperImage: t.HelperImage(), replica: replica}
	out.data, out.dataErr = workload.DataVolume()
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(objects[at], &out.set); err != nil {
		return nil, fmt.Errorf("cluster %s: cannot decode StatefulSet %s: %w", replica.Cluster, replica.Pool, err)
	}
	for _, c := range out.set.Spec.Template.Spec.Containers {
		if c.Name == workload.DatabaseContainerName() {
			out.database = c
			return out, nil
		}
	}
	return nil, fmt.Errorf("cluster %s: cannot find the database container in StatefulSet %s. Set spec.container", replica.Cluster,
		replica.Pool)
}

// Options describe one helper pod.
type Options struct {
	Name string
	// Purpose is a label value. Pods with the same purpose and a PVC are spread like the replicas.
	Purpose string
	// Namespace defaults to the deployment's. In another namespace, the pod uses the default ServiceAccount.
	Namespace string
	// PVC is the PVC for WorkDir. If it is empty, WorkDir is an emptyDir.
	PVC string
	// Source is a PVC that a replica has used. It is mounted read-only.
	Source string
	// Storage is the ephemeral storage to request for the emptyDir, in bytes. Zero requests none.
	Storage int64
	// Certificates also mounts the database container's Secret, ConfigMap and projected volumes, at their usual paths.
	Certificates bool
	// IdleTimeout replaces the default time after which an unused pod exits, unless it is zero.
	IdleTimeout time.Duration
}

// NewPod returns a pod that runs as the replica's user on the replica's kind of node. It does not create the pod.
func (t *Template) NewPod(client Client, o Options) (*Pod, error) {
	from := t.set.Spec.Template.Spec.DeepCopy()
	own := map[string]string{kube.HelperLabel: t.deployment, kube.HelperPurposeLabel: o.Purpose}
	object := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: o.Name, Namespace: t.namespace, Labels: own,
			Annotations: map[string]string{
				"sidecar.istio.io/inject": "false", "linkerd.io/inject": "disabled", annotationDoNotDisrupt: "true",
			},
		},
		Spec: corev1.PodSpec{
			RestartPolicy: corev1.RestartPolicyNever, AutomountServiceAccountToken: new(false), EnableServiceLinks: new(false),
			ActiveDeadlineSeconds: new(int64(maxLifetime.Seconds())), TerminationGracePeriodSeconds: new(int64(5)),
			SecurityContext: from.SecurityContext, HostUsers: from.HostUsers, RuntimeClassName: from.RuntimeClassName,
			ServiceAccountName: from.ServiceAccountName, ImagePullSecrets: from.ImagePullSecrets,
			PriorityClassName: from.PriorityClassName, SchedulerName: from.SchedulerName, Tolerations: from.Tolerations,
			NodeSelector: from.NodeSelector, Affinity: from.Affinity, TopologySpreadConstraints: from.TopologySpreadConstraints,
			DNSPolicy: from.DNSPolicy, DNSConfig: from.DNSConfig, HostAliases: from.HostAliases,
		},
	}
	if o.Namespace != "" && o.Namespace != t.namespace {
		object.Namespace, object.Spec.ServiceAccountName = o.Namespace, ""
	}
	t.retargetPlacement(&object.Spec, own, o.PVC != "")
	t.addContainers(&object.Spec, cmp.Or(o.IdleTimeout, idleTimeout))
	pod := &Pod{Object: object, client: client, cluster: t.replica.Cluster, resources: t.resourceChoices(o.Storage)}
	if o.Certificates {
		t.mountConfiguration(&object.Spec)
	}
	return pod, t.mountData(pod, o)
}

// retargetPlacement makes the rules that select replicas select the helper pods instead, or drops them unless spread is set.
func (t *Template) retargetPlacement(spec *corev1.PodSpec, own map[string]string, spread bool) {
	// retarget reports whether to keep a rule.
	retarget := func(selector **metav1.LabelSelector, keys ...*[]string) bool {
		parsed, err := metav1.LabelSelectorAsSelector(*selector)
		if err != nil || !parsed.Matches(labels.Set(t.set.Spec.Template.Labels)) {
			return true
		}
		*selector = &metav1.LabelSelector{MatchLabels: maps.Clone(own)}
		for _, k := range keys {
			*k = nil
		}
		return spread
	}
	retargetTerm := func(term *corev1.PodAffinityTerm) bool {
		return retarget(&term.LabelSelector, &term.MatchLabelKeys, &term.MismatchLabelKeys)
	}
	retargetTerms := func(required *[]corev1.PodAffinityTerm, preferred *[]corev1.WeightedPodAffinityTerm) {
		*required = keepIf(*required, retargetTerm)
		*preferred = keepIf(*preferred, func(w *corev1.WeightedPodAffinityTerm) bool { return retargetTerm(&w.PodAffinityTerm) })
	}
	spec.TopologySpreadConstraints = keepIf(spec.TopologySpreadConstraints, func(c *corev1.TopologySpreadConstraint) bool {
		return retarget(&c.LabelSelector, &c.MatchLabelKeys)
	})
	if spec.Affinity == nil {
		return
	}
	if a := spec.Affinity.PodAntiAffinity; a != nil {
		retargetTerms(&a.RequiredDuringSchedulingIgnoredDuringExecution, &a.PreferredDuringSchedulingIgnoredDuringExecution)
	}
	if a := spec.Affinity.PodAffinity; a != nil {
		retargetTerms(&a.RequiredDuringSchedulingIgnoredDuringExecution, &a.PreferredDuringSchedulingIgnoredDuringExecution)
	}
}

// keepIf filters a slice with a function that may modify the elements.
func keepIf[T any](list []T, keep func(*T) bool) []T {
	var out []T
	for i := range list {
		if keep(&list[i]) {
			out = append(out, list[i])
		}
	}
	return out
}

func (t *Template) addContainers(spec *corev1.PodSpec, idle time.Duration) {
	container := func(name, image string, policy corev1.PullPolicy, command ...string) []corev1.Container {
		return []corev1.Container{{
			Name: name, Image: image, ImagePullPolicy: policy, Command: command, Resources: t.resources(),
			SecurityContext:          t.database.SecurityContext.DeepCopy(),
			TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
			VolumeMounts:             []corev1.VolumeMount{{Name: "quorate-tools", MountPath: toolsDir}},
		}}
	}
	spec.InitContainers = container("install", t.helperImage, "", imageBinary, podtools.Name, "install", toolsDir, podtools.Protocol)
	spec.Containers = container(containerName, t.database.Image, t.database.ImagePullPolicy,
		toolsBinary, podtools.Name, "wait", idle.String())
	spec.Volumes = []corev1.Volume{{Name: "quorate-tools", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}
}

// resources keeps the replica's limits, because the tools need as much memory as the database. The requests are small, so that the pod
// fits on a node that also runs a replica.
func (t *Template) resources() corev1.ResourceRequirements {
	out := corev1.ResourceRequirements{Requests: corev1.ResourceList{}, Limits: corev1.ResourceList{}}
	for name, small := range map[corev1.ResourceName]string{corev1.ResourceCPU: "50m", corev1.ResourceMemory: "128Mi"} {
		request := resource.MustParse(small)
		if limit, limited := t.database.Resources.Limits[name]; limited {
			out.Limits[name] = limit
			if limit.Cmp(request) < 0 {
				request = limit
			}
		}
		out.Requests[name] = request
	}
	return out
}

// resourceChoices returns the small resources, and then the replica's, which admission is known to accept.
func (t *Template) resourceChoices(storage int64) []corev1.ResourceRequirements {
	choices := []corev1.ResourceRequirements{t.resources(), sumResources(t.database)}
	if all := t.set.Spec.Template.Spec.Containers; len(all) > 1 { // a minimum may apply to the whole pod
		choices = append(choices, sumResources(all...))
	}
	if storage > 0 {
		for _, choice := range choices { // with a limit, because a LimitRange's default may be lower than the request
			size := *resource.NewQuantity(storage, resource.BinarySI)
			choice.Requests[corev1.ResourceEphemeralStorage], choice.Limits[corev1.ResourceEphemeralStorage] = size, size
		}
	}
	return choices
}

func sumResources(containers ...corev1.Container) corev1.ResourceRequirements {
	out := corev1.ResourceRequirements{Requests: corev1.ResourceList{}, Limits: corev1.ResourceList{}}
	add := func(to, from corev1.ResourceList) {
		for name, quantity := range from {
			sum := to[name]
			sum.Add(quantity)
			to[name] = sum
		}
	}
	for _, c := range containers {
		add(out.Requests, c.Resources.Requests)
		add(out.Limits, c.Resources.Limits)
	}
	for _, c := range containers { // one unlimited container makes the sum unlimited
		maps.DeleteFunc(out.Limits, func(name corev1.ResourceName, _ resource.Quantity) bool {
			_, limited := c.Resources.Limits[name]
			return !limited
		})
	}
	return out
}

func addMount(spec *corev1.PodSpec, mount corev1.VolumeMount, source corev1.VolumeSource) {
	spec.Containers[0].VolumeMounts = append(spec.Containers[0].VolumeMounts, mount)
	if !slices.ContainsFunc(spec.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name }) {
		spec.Volumes = append(spec.Volumes, corev1.Volume{Name: mount.Name, VolumeSource: source})
	}
}

func (t *Template) mountConfiguration(spec *corev1.PodSpec) {
	for _, mount := range t.database.VolumeMounts {
		for _, v := range t.set.Spec.Template.Spec.Volumes {
			if v.Name == mount.Name && mount.SubPathExpr == "" && (v.Secret != nil || v.ConfigMap != nil || v.Projected != nil) {
				addMount(spec, mount, v.VolumeSource)
			}
		}
	}
}

// mountData mounts the same part of the PVC as the replica does, and locates the data directories.
func (t *Template) mountData(pod *Pod, o Options) error {
	spec := &pod.Object.Spec
	work := corev1.VolumeMount{Name: "quorate-work", MountPath: WorkDir}
	if o.PVC == "" {
		addMount(spec, work, corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}})
		pod.DataDir = WorkDir + "/data"
		if o.Source == "" {
			return nil
		}
	}
	subPath, err := t.dataSubPath()
	if err != nil {
		return fmt.Errorf("cluster %s: StatefulSet %s: %w", t.replica.Cluster, t.replica.Pool, err)
	}
	claim := func(name string, readOnly bool) corev1.VolumeSource {
		return corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: name, ReadOnly: readOnly}}
	}
	inMount := strings.TrimPrefix(path.Clean(t.data.Directory), path.Clean(t.data.Mount.MountPath))
	if o.PVC != "" {
		work.SubPath, pod.DataDir = subPath, path.Join(WorkDir, inMount)
		addMount(spec, work, claim(o.PVC, false))
	}
	if o.Source != "" {
		// No subPath, because the kubelet cannot create a missing one on a read-only volume. Only the mount is read-only, because a
		// file system that was not unmounted cleanly must replay its journal.
		addMount(spec, corev1.VolumeMount{Name: "quorate-source", MountPath: sourceDir, ReadOnly: true}, claim(o.Source, false))
		pod.sourceDataDir = path.Join(sourceDir, subPath, inMount)
	}
	return nil
}

// dataSubPath returns the data mount's subPath, as the kubelet expands it in the replica's pod.
func (t *Template) dataSubPath() (string, error) {
	expression := t.data.Mount.SubPathExpr
	if t.dataErr != nil || expression == "" {
		return t.data.Mount.SubPath, t.dataErr
	}
	fields := map[string]string{"metadata.name": t.replica.Pod(), "metadata.namespace": t.namespace}
	for _, variable := range slices.Backward(t.database.Env) {
		value := variable.Value
		if from := variable.ValueFrom; from != nil && from.FieldRef != nil {
			value = fields[from.FieldRef.FieldPath]
		}
		if value != "" {
			expression = strings.ReplaceAll(expression, "$("+variable.Name+")", value)
		}
	}
	if strings.Contains(expression, "$") {
		return "", fmt.Errorf("cannot expand subPathExpr %q of the data volume", t.data.Mount.SubPathExpr)
	}
	return expression, nil
}

// ClaimTemplate returns the volumeClaimTemplate of the data volume.
func (t *Template) ClaimTemplate() (corev1.PersistentVolumeClaim, error) {
	for _, template := range t.set.Spec.VolumeClaimTemplates {
		if t.dataErr == nil && template.Name == t.data.Mount.Name {
			return template, nil
		}
	}
	return corev1.PersistentVolumeClaim{}, fmt.Errorf("cluster %s: StatefulSet %s: %w", t.replica.Cluster, t.replica.Pool, t.dataErr)
}
