package manifest

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/kustomize/startup"
	"quorate.dev/quorate/regions"
)

// storageLocation is the storage behind a path of a container.
type storageLocation struct {
	// volume describes the storage for messages, independently of the pod's volume name.
	volume string
	path   string // within the volume
	onPVC  bool
	// persistent is true if the storage outlives the pod. That includes hostPath and NFS volumes, which are not PVCs.
	persistent bool
}

func (l storageLocation) String() string {
	switch {
	case !l.persistent:
		return l.volume
	case l.path == ".":
		return "the root of " + l.volume
	}
	return fmt.Sprintf("subdirectory %s/ of %s", l.path, l.volume)
}

// holdsSameData reports whether a pod finds the same files at both locations. Ephemeral storage is empty in every new pod.
func (l storageLocation) holdsSameData(other storageLocation) bool {
	return l == other || !l.persistent && !other.persistent
}

// isWithinDirectory reports whether an absolute path is dir or lies below it.
func isWithinDirectory(file, dir string) bool {
	return file == dir || strings.HasPrefix(file, strings.TrimSuffix(dir, "/")+"/")
}

// containerMounts returns the mounts of a container with absolute, clean paths. A block device counts as a mount.
func containerMounts(c corev1.Container) []corev1.VolumeMount {
	mounts := slices.Clone(c.VolumeMounts)
	for _, device := range c.VolumeDevices {
		mounts = append(mounts, corev1.VolumeMount{Name: device.Name, MountPath: device.DevicePath})
	}
	for i := range mounts {
		mounts[i].MountPath = path.Join("/", mounts[i].MountPath)
	}
	return mounts
}

// findMount returns the innermost mount that contains a path, and the path within its volume.
func (w *Workload) findMount(c corev1.Container, file string) (mount corev1.VolumeMount, inVolume string, found bool) {
	file = path.Clean(file)
	for _, m := range containerMounts(c) {
		if isWithinDirectory(file, m.MountPath) && len(m.MountPath) >= len(mount.MountPath) {
			mount, found = m, true
		}
	}
	subPath := mount.SubPath
	if mount.SubPathExpr != "" {
		c, _ = w.resolveEnv(c)
		subPath = w.pods.ExpandEnvReferences(c, mount.SubPathExpr)[0]
	}
	return mount, path.Join(".", subPath, strings.TrimPrefix(file, mount.MountPath)), found
}

func (w *Workload) podVolume(name string) corev1.VolumeSource {
	if at := slices.IndexFunc(w.pods.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == name }); at >= 0 {
		return w.pods.Spec.Volumes[at].VolumeSource
	}
	return corev1.VolumeSource{}
}

// locateStorage returns the storage behind an absolute path of a container.
func (w *Workload) locateStorage(c corev1.Container, file string) storageLocation {
	mount, inVolume, found := w.findMount(c, file)
	if !found {
		return storageLocation{volume: "the container's ephemeral file system"}
	}
	// The StatefulSet controller replaces a pod volume that has the name of a claim template.
	if slices.ContainsFunc(regions.VolumeTemplatesOf(w.statefulSet), func(v regions.VolumeTemplate) bool { return v.Name == mount.Name }) {
		return storageLocation{volume: describeClaimTemplate(mount.Name), path: inVolume, onPVC: true, persistent: true}
	}
	source := w.podVolume(mount.Name)
	switch {
	case source.PersistentVolumeClaim != nil:
		return storageLocation{
			volume: "shared PVC " + source.PersistentVolumeClaim.ClaimName, path: inVolume, onPVC: true,
			persistent: true,
		}
	case source.HostPath != nil:
		return storageLocation{
			volume: "the node's file system (hostPath)", path: path.Join(source.HostPath.Path, inVolume),
			persistent: true,
		}
	case source.NFS != nil:
		return storageLocation{volume: "NFS server " + source.NFS.Server, path: path.Join(source.NFS.Path, inVolume), persistent: true}
	}
	kind := volumeSourceKind(source)
	return storageLocation{volume: kind + " volume " + mount.Name, path: inVolume, persistent: !isEphemeralVolume(kind)}
}

// volumeSourceKind returns the field that a volume source sets, such as configMap.
func volumeSourceKind(source corev1.VolumeSource) string {
	var fields map[string]any
	if text, err := json.Marshal(source); err == nil && json.Unmarshal(text, &fields) == nil {
		for kind := range fields {
			return kind
		}
	}
	return "emptyDir" // the API server's default
}

// isEphemeralVolume reports whether a kind of volume source (core/v1 VolumeSource) is deleted with its pod, or cannot hold data.
func isEphemeralVolume(kind string) bool {
	return slices.Contains([]string{"emptyDir", "ephemeral", "csi", "configMap", "secret", "projected", "downwardAPI", "image", "gitRepo"},
		kind)
}

// MountsPersistentVolume reports whether any container of a StatefulSet mounts a volume that outlives the pod.
func MountsPersistentVolume(sts map[string]any) bool {
	w := &Workload{statefulSet: sts}
	w.pods, _ = startup.ParsePodTemplate(nestedMap(sts, "spec", "template"), "", "", "") // as in NewWorkload
	return slices.ContainsFunc(w.pods.Spec.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(containerMounts(c), func(m corev1.VolumeMount) bool {
			return w.locateStorage(c,
				m.MountPath).persistent
		})
	})
}

// pvcMount is a path at which a container mounts a PVC.
type pvcMount struct {
	container, path string
	storageLocation
}

func (w *Workload) pvcMounts() []pvcMount {
	var out []pvcMount
	for _, c := range w.allContainers() {
		for _, m := range containerMounts(c) {
			if at := w.locateStorage(c, m.MountPath); at.onPVC {
				out = append(out, pvcMount{c.Name, m.MountPath, at})
			}
		}
	}
	return out
}

// describeMountChanges lists the paths at which a container mounts a PVC now and would mount something else with the next template.
func describeMountChanges(running, next *Workload) []string {
	var out []string
	nextMounts := next.pvcMounts()
	unchanged := slices.DeleteFunc(running.pvcMounts(), func(m pvcMount) bool { return !slices.Contains(nextMounts, m) })
	isNew := func(name string) bool {
		_, existed := findContainer(running.allContainers(), name)
		return !existed
	}
	addsContainer := slices.ContainsFunc(next.allContainers(), func(c corev1.Container) bool { return isNew(c.Name) })
	for _, old := range running.allContainers() {
		updated, stillExists := findContainer(next.allContainers(), old.Name)
		var seen []string
		for _, m := range slices.Concat(containerMounts(old), containerMounts(updated)) {
			before, after := running.locateStorage(old, m.MountPath), next.locateStorage(updated, m.MountPath)
			if !before.onPVC || before == after || slices.Contains(seen, m.MountPath) {
				continue
			}
			seen = append(seen, m.MountPath)
			renamed := slices.ContainsFunc(nextMounts, func(n pvcMount) bool {
				return isNew(n.container) && n.path == m.MountPath &&
					n.storageLocation == before
			})
			// A sidecar may be removed. If a container is added as well, this one may be the database under another name.
			sidecar := !addsContainer && slices.ContainsFunc(unchanged, func(u pvcMount) bool { return u.volume == before.volume })
			switch {
			case stillExists:
				out = append(out, fmt.Sprintf("%s in container %s would change from %s to %s", m.MountPath, old.Name, before, after))
			case !renamed && !sidecar:
				out = append(out, fmt.Sprintf("container %s, which mounts %s at %s, would be removed", old.Name, before, m.MountPath))
			}
		}
	}
	return out
}
