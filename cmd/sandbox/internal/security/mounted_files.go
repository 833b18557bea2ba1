// Package security authenticates the nodes and clients of the simulated CockroachDB. It validates the certificates in a pod's volumes as
// CockroachDB does (pkg/security), and performs real TLS handshakes. Start with ReadMountedFiles and Handshake.
package security

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// MountedFiles is the contents of a directory in a container, as the kubelet would mount it.
type MountedFiles struct {
	data map[string][]byte
	mode int32 // the same for all files
	// The files are owned by root:fileGID. processGID is the primary group of the process that reads them.
	fileGID, processGID int64
	// skipPermissionCheck is set by COCKROACH_SKIP_KEY_PERMISSION_CHECK.
	skipPermissionCheck bool
}

// ReadFile returns the contents of a file, and whether it exists.
func (f MountedFiles) ReadFile(name string) (content []byte, found bool) {
	content, found = f.data[name]
	return content, found
}

// errNoCertificates is CockroachDB's error for a directory without certificates.
var errNoCertificates = errors.New("problem using security settings: no certificates found; does certs dir exist?")

// ReadMountedFiles returns the files that a container has in dir. A MissingSecretError means that the pod cannot start.
func ReadMountedFiles(pod *corev1.Pod, c *corev1.Container, dir string, getSecret func(name string) *corev1.Secret) (MountedFiles, error) {
	files := MountedFiles{data: map[string][]byte{}, processGID: containerPrimaryGID(pod, c)}
	for _, v := range c.Env {
		files.skipPermissionCheck = files.skipPermissionCheck || v.Name == "COCKROACH_SKIP_KEY_PERMISSION_CHECK" && v.Value == "true"
	}
	volume := volumeMountedAt(pod, c, dir)
	if source := initContainerSourceVolume(pod, volume); source != nil {
		err := files.loadSecretVolume(pod, *source, getSecret)
		files.mode = 0o400
		return files, err
	}
	return files, files.loadSecretVolume(pod, volume, getSecret)
}

// IsCopiedByInitContainer reports whether the files in dir were copied from a Secret when the pod started.
func IsCopiedByInitContainer(pod *corev1.Pod, container *corev1.Container, dir string) bool {
	return initContainerSourceVolume(pod, volumeMountedAt(pod, container, dir)) != nil
}

// volumeMountedAt returns the volume that a container mounts at dir, or the zero value.
func volumeMountedAt(pod *corev1.Pod, container *corev1.Container, dir string) corev1.Volume {
	for _, mount := range container.VolumeMounts {
		for _, volume := range pod.Spec.Volumes {
			if volume.Name == mount.Name && strings.TrimSuffix(mount.MountPath, "/") == strings.TrimSuffix(dir, "/") {
				return volume
			}
		}
	}
	return corev1.Volume{}
}

// initContainerSourceVolume returns the Secret or projected volume that an init container mounts together with the emptyDir, or nil. The
// init container is assumed to copy the files and restrict the keys' permissions, as in CockroachDB's Helm chart.
func initContainerSourceVolume(pod *corev1.Pod, empty corev1.Volume) *corev1.Volume {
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

// MissingSecretError is the name of a mounted Secret that does not exist.
type MissingSecretError string

func (m MissingSecretError) Error() string { return fmt.Sprintf("secret %q not found", string(m)) }

// loadSecretVolume loads the Secret data of a Secret or projected volume.
func (f *MountedFiles) loadSecretVolume(pod *corev1.Pod, volume corev1.Volume, getSecret func(name string) *corev1.Secret) error {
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
		return errNoCertificates
	}
	if context := pod.Spec.SecurityContext; context != nil && context.FSGroup != nil {
		f.fileGID = *context.FSGroup
		f.mode |= 0o440 // With fsGroup, the kubelet adds group read permission (pkg/volume/volume_linux.go).
	}
	for _, source := range sources {
		secret := getSecret(source.Name)
		if secret == nil {
			return MissingSecretError(source.Name)
		}
		if len(source.Items) == 0 {
			maps.Copy(f.data, secret.Data)
		}
		for _, item := range source.Items {
			f.data[item.Path] = secret.Data[item.Key]
		}
	}
	return nil
}

// containerPrimaryGID returns the container's effective runAsGroup. It defaults to 0, because the image runs as root.
func containerPrimaryGID(pod *corev1.Pod, container *corev1.Container) int64 {
	if context := container.SecurityContext; context != nil && context.RunAsGroup != nil {
		return *context.RunAsGroup
	}
	if context := pod.Spec.SecurityContext; context != nil && context.RunAsGroup != nil {
		return *context.RunAsGroup
	}
	return 0
}
