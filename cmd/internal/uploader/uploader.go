// Package uploader reads the user's uploader container for `quorate backup schedule` or `drill schedule`, and adds it to the Job's pod
// without giving it access to quorate's credentials.
package uploader

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/kustomize/manifest"
)

// Content is what is uploaded. It names the volume, which the user may define, and its mount path. The default is an emptyDir.
type Content string

// The values of Content.
const (
	Snapshot Content = "snapshot"
	Report   Content = "report"
)

// The paths in those volumes. ReportPath lacks the extension.
const (
	SnapshotPath = "/snapshot/snapshot.db"
	ReportPath   = "/report/report"
)

// Spec is a pod spec with exactly one container, and only fields that keep it isolated.
type Spec struct {
	corev1.PodSpec
	content Content
}

// Parse refuses every reference to the Secret with the kubeconfig.
func Parse(data []byte, kubeconfigSecret string, content Content) (Spec, error) {
	s := Spec{content: content}
	var fields map[string]any
	if err := yamlnode.Check(data); err != nil {
		return s, err
	}
	if err := yaml.Unmarshal(data, &fields); err != nil {
		return s, fmt.Errorf("not a YAML mapping: %w", err)
	}
	if err := allowOnly(fields, "containers", "volumes", "serviceAccountName", "imagePullSecrets", "nodeSelector", "tolerations",
		"affinity", "priorityClassName"); err != nil {
		return s, err
	}
	if err := yaml.UnmarshalStrict(data, &s.PodSpec); err != nil {
		return s, err
	}
	if len(s.Containers) != 1 || s.Containers[0].Image == "" {
		return s, errors.New("containers must have exactly one entry, with an image")
	}
	container, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&s.Containers[0])
	// With restartPolicy, the container would be a sidecar, and the backup would be recorded before its upload.
	return s, errors.Join(err, s.checkVolumes(), s.checkSecrets(kubeconfigSecret), allowOnly(container, "name", "image",
		"imagePullPolicy", "command", "args", "workingDir", "env", "envFrom", "resources", "volumeMounts"))
}

func allowOnly(fields map[string]any, allowed ...string) error {
	if others := lists.Difference(slices.Sorted(maps.Keys(fields)), allowed); len(others) > 0 {
		return fmt.Errorf("the field %.80q is not allowed here; use only %s", others[0], strings.Join(allowed, ", "))
	}
	return nil
}

func (s Spec) hasVolume(name string) bool {
	return slices.ContainsFunc(s.Volumes, func(v corev1.Volume) bool { return v.Name == name })
}

func (s Spec) checkVolumes() error {
	isAPIToken := func(p corev1.VolumeProjection) bool {
		return p.ServiceAccountToken != nil && p.ServiceAccountToken.Audience == ""
	}
	for _, v := range s.Volumes {
		switch {
		case slices.Contains([]string{"kubeconfig", "state", map[Content]string{Snapshot: "topology", Report: "drill"}[s.content]}, v.Name):
			return fmt.Errorf("the volume name %q is reserved for quorate's containers", v.Name)
		case v.HostPath != nil:
			return fmt.Errorf("volume %q is a hostPath, which could expose cluster credentials", v.Name)
		case v.Projected != nil && slices.ContainsFunc(v.Projected.Sources, isAPIToken):
			return fmt.Errorf("volume %q has a token for the Kubernetes API; set the audience of your object store", v.Name)
		}
	}
	for _, m := range s.Containers[0].VolumeMounts {
		if !s.hasVolume(m.Name) {
			return fmt.Errorf("volumeMounts names %q, which is not in volumes", m.Name)
		}
		if path.Clean(m.MountPath) == "/"+string(s.content) {
			return fmt.Errorf("quorate mounts the %s at %s; remove that entry of volumeMounts", s.content, m.MountPath)
		}
	}
	return nil
}

func (s Spec) checkSecrets(kubeconfigSecret string) error {
	object, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&s.PodSpec)
	if slices.Contains(manifest.SecretNames(object), kubeconfigSecret) {
		return fmt.Errorf("the Secret %s is for quorate's kubeconfig; give the uploader a Secret with another name", kubeconfigSecret)
	}
	return err
}

// BuildPod replaces the quorate container of a pod with three that run in sequence: create, the uploader and record. The kubelet starts
// each one only if the previous one has succeeded. The arguments precede those of the original container.
func (s Spec) BuildPod(pod map[string]any, cluster string, createArgs, recordArgs []string) (map[string]any, error) {
	return s.insertInto(pod, func(create, record *corev1.Container) {
		create.Name, create.Args = "create", slices.Concat(createArgs, create.Args)
		record.Name, record.Args = "record", slices.Concat(recordArgs, record.Args)
	}, corev1.EnvVar{Name: "QUORATE_BACKUP_FILE", Value: SnapshotPath},
		corev1.EnvVar{Name: "QUORATE_BACKUP_NAME", Value: "$(QUORATE_POD_NAME)-" + cluster + ".db"})
}

// BuildReportPod is like BuildPod for a drill. drillArgs follow the original arguments, and resultArgs replace them.
func (s Spec) BuildReportPod(pod map[string]any, drillArgs, resultArgs []string) (map[string]any, error) {
	return s.insertInto(pod, func(drill, result *corev1.Container) {
		drill.Name, drill.Args = "drill", slices.Concat(drill.Args, drillArgs)
		result.Name, result.Args, result.Env = "result", resultArgs, nil
		result.VolumeMounts = []corev1.VolumeMount{{Name: string(Report), MountPath: path.Dir(ReportPath), ReadOnly: true}}
	}, corev1.EnvVar{Name: "QUORATE_REPORT_DIR", Value: path.Dir(ReportPath)},
		corev1.EnvVar{Name: "QUORATE_REPORT_NAME", Value: "$(QUORATE_POD_NAME)"})
}

// insertInto puts the uploader between two copies of the pod's container, which edit adapts.
func (s Spec) insertInto(pod map[string]any, edit func(before, after *corev1.Container), env ...corev1.EnvVar) (map[string]any, error) {
	var base corev1.PodSpec
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(pod, &base); err != nil {
		return nil, err
	}
	out := s.DeepCopy()
	out.RestartPolicy, out.AutomountServiceAccountToken, out.SecurityContext = base.RestartPolicy, new(false), base.SecurityContext
	out.Volumes = append(base.Volumes, out.Volumes...)
	inheritPlacement(out, base)
	mount := func(c *corev1.Container, name string, readOnly bool) {
		if !slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return path.Clean(m.MountPath) == "/"+name }) {
			c.VolumeMounts = append(slices.Clone(c.VolumeMounts), corev1.VolumeMount{Name: name, MountPath: "/" + name, ReadOnly: readOnly})
		}
		if !(Spec{PodSpec: *out}).hasVolume(name) {
			out.Volumes = append(out.Volumes,
				corev1.Volume{Name: name, VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}})
		}
	}
	create, upload, record := base.Containers[0], out.Containers[0], base.Containers[0]
	edit(&create, &record)
	upload.Name, upload.SecurityContext = "upload", create.SecurityContext
	upload.Env = append(lists.Filter(append([]corev1.EnvVar{
		{Name: "HOME", Value: "/tmp"},
		{Name: "QUORATE_POD_NAME", ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.name"}}},
	}, env...), func(e corev1.EnvVar) bool {
		return !slices.ContainsFunc(upload.Env, func(own corev1.EnvVar) bool { return own.Name == e.Name })
	}), upload.Env...)
	mount(&create, string(s.content), false)
	mount(&upload, string(s.content), true)
	mount(&upload, "tmp", false)
	out.InitContainers, out.Containers = []corev1.Container{create, upload}, []corev1.Container{record}
	return runtime.DefaultUnstructuredConverter.ToUnstructured(out)
}

// inheritPlacement adds the pull Secrets and tolerations of quorate's pod. The uploader's choice of nodes replaces that pod's, because no
// node may satisfy both.
func inheritPlacement(out *corev1.PodSpec, base corev1.PodSpec) {
	out.ImagePullSecrets = append(out.ImagePullSecrets, lists.Difference(base.ImagePullSecrets, out.ImagePullSecrets)...)
	out.Tolerations = append(out.Tolerations, lists.Difference(base.Tolerations, out.Tolerations)...)
	if len(out.NodeSelector) == 0 && out.Affinity == nil {
		out.NodeSelector, out.Affinity = base.NodeSelector, base.Affinity
	}
}
