// Package security is how a played CockroachDB knows its nodes and clients: by the files that the pod's volumes hold,
// judged as the real one does (pkg/security), and by real TLS handshakes.
package security

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Files are those of a directory in a container, as the kubelet mounts them.
type Files struct {
	data map[string][]byte
	mode int32 // of each file
	// group owns the files, and process is the primary group of whoever reads them. Their owner is root.
	group, process int64
	// trusting: permissions are not checked (COCKROACH_SKIP_KEY_PERMISSION_CHECK).
	trusting bool
}

// Read gives the content of a file.
func (f Files) Read(name string) (content []byte, found bool) {
	content, found = f.data[name]
	return content, found
}

// errNone is what the real one says of a directory without certificates.
var errNone = errors.New("problem using security settings: no certificates found; does certs dir exist?")

// Mounted are the files that a container has in a directory. An error that is a MissingSecret keeps the pod from starting.
func Mounted(pod *corev1.Pod, container *corev1.Container, dir string, secret func(name string) *corev1.Secret) (Files, error) {
	files := Files{data: map[string][]byte{}, process: primaryGroup(pod, container)}
	for _, v := range container.Env {
		files.trusting = files.trusting || v.Name == "COCKROACH_SKIP_KEY_PERMISSION_CHECK" && v.Value == "true"
	}
	volume := volumeAt(pod, container, dir)
	if source := sourceOf(pod, volume); source != nil {
		err := files.read(pod, *source, secret)
		files.mode = 0o400
		return files, err
	}
	return files, files.read(pod, volume, secret)
}

// Copied tells whether the files of a directory are copies that the pod made as it started.
func Copied(pod *corev1.Pod, container *corev1.Container, dir string) bool {
	return sourceOf(pod, volumeAt(pod, container, dir)) != nil
}

// volumeAt is the volume that a container has at a directory; the zero value if it has none.
func volumeAt(pod *corev1.Pod, container *corev1.Container, dir string) corev1.Volume {
	for _, mount := range container.VolumeMounts {
		for _, volume := range pod.Spec.Volumes {
			if volume.Name == mount.Name && strings.TrimSuffix(mount.MountPath, "/") == strings.TrimSuffix(dir, "/") {
				return volume
			}
		}
	}
	return corev1.Volume{}
}

// sourceOf is the volume of Secrets that an init container has beside an empty one. It is taken to copy the files and to close the keys
// to others, as the one of the vendor's Helm chart does.
func sourceOf(pod *corev1.Pod, empty corev1.Volume) *corev1.Volume {
	for _, c := range pod.Spec.InitContainers {
		mounts := func(v corev1.Volume) bool {
			return slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == v.Name })
		}
		for _, v := range pod.Spec.Volumes {
			if empty.EmptyDir != nil && mounts(empty) && mounts(v) && (v.Secret != nil || v.Projected != nil) {
				return &v
			}
		}
	}
	return nil
}

// MissingSecret is one that a pod mounts and that does not exist.
type MissingSecret string

func (m MissingSecret) Error() string { return fmt.Sprintf("secret %q not found", string(m)) }

// read takes what a volume holds of Secrets.
func (f *Files) read(pod *corev1.Pod, volume corev1.Volume, secret func(name string) *corev1.Secret) error {
	f.mode = corev1.SecretVolumeSourceDefaultMode
	var sources []corev1.SecretProjection
	switch {
	case volume.Secret != nil:
		if volume.Secret.DefaultMode != nil {
			f.mode = *volume.Secret.DefaultMode
		}
		sources = []corev1.SecretProjection{{
			LocalObjectReference: corev1.LocalObjectReference{Name: volume.Secret.SecretName}, Items: volume.Secret.Items,
		}}
	case volume.Projected != nil:
		if volume.Projected.DefaultMode != nil {
			f.mode = *volume.Projected.DefaultMode
		}
		for _, source := range volume.Projected.Sources {
			if source.Secret != nil {
				sources = append(sources, *source.Secret)
			}
		}
	default:
		return errNone
	}
	if context := pod.Spec.SecurityContext; context != nil && context.FSGroup != nil {
		f.group = *context.FSGroup
		f.mode |= 0o440 // the kubelet lets the group read (pkg/volume/volume_linux.go)
	}
	for _, source := range sources {
		held := secret(source.Name)
		if held == nil {
			return MissingSecret(source.Name)
		}
		if len(source.Items) == 0 {
			maps.Copy(f.data, held.Data)
		}
		for _, item := range source.Items {
			f.data[item.Path] = held.Data[item.Key]
		}
	}
	return nil
}

// primaryGroup is that of the container's process, root's where nothing is said: that is whom the image runs as.
func primaryGroup(pod *corev1.Pod, container *corev1.Container) int64 {
	if context := container.SecurityContext; context != nil && context.RunAsGroup != nil {
		return *context.RunAsGroup
	}
	if context := pod.Spec.SecurityContext; context != nil && context.RunAsGroup != nil {
		return *context.RunAsGroup
	}
	return 0
}
