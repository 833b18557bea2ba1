package manifest

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions/load"
)

const dataMountHint = "remove the mount, or move it out of that directory. If a flag sets the directory, point it at a subdirectory of " +
	"the mount. For more or faster storage, change the database's own volume"

// checkDataMounts reports the mounts that get in the way of the directories that the database manages.
func (w *Workload) checkDataMounts() (out []Finding) {
	for _, c := range w.allContainers() {
		for _, dir := range w.unmountableDirectories(c.Name) {
			out = append(out, w.checkUnmountable(c, dir)...)
		}
	}
	for _, d := range w.dataDirectories() {
		for _, dir := range lists.Filter(d.paths, isResolvedPath) {
			out = append(out, w.checkSplitDirectory(d, dir)...)
		}
	}
	return out
}

func (w *Workload) unmountableDirectories(container string) []string {
	dirs := lists.Map(w.profile.CommandLine.Checks.Unmountable[container], path.Clean)
	if container != w.database.Name {
		return dirs
	}
	for _, d := range w.dataDirectories() {
		for _, dir := range lists.Filter(d.paths, isResolvedPath) {
			dirs = append(dirs, joinEach(dir, d.Unmountable)...)
		}
	}
	return dirs
}

func joinEach(dir string, names []string) []string {
	return lists.Map(names, func(name string) string { return path.Join(dir, name) })
}

// checkUnmountable reports the owner's mounts at or below a directory. It also warns about any mount for which the kubelet or the runtime
// creates that directory in the volume. That works while a replica has its data, but not on an empty volume.
func (w *Workload) checkUnmountable(owner corev1.Container, dir string) (out []Finding) {
	volume, inVolume, isOnVolume := w.findMountAbove(owner, dir)
	for _, c := range w.allContainers() {
		for _, m := range containerMounts(c) {
			subject := c.Name + " " + m.MountPath
			parent, mountPoint, _ := w.findMountAbove(c, m.MountPath)
			_, subPath, _ := w.findMount(c, m.MountPath)
			switch {
			case c.Name == owner.Name && isWithinDirectory(m.MountPath, dir):
				out = append(out, w.newFinding(load.CodeMountInDataDirectory, subject, dataMountHint, "container %s mounts volume %s "+
					"at %s, but the database must be able to rename and delete %s, so a replica cannot be initialised", c.Name, m.Name,
					m.MountPath, dir))
			case isOnVolume && (m.Name == volume && isWithinDirectory(subPath, inVolume) ||
				parent == volume && isWithinDirectory(mountPoint, inVolume)):
				f := w.newFinding(load.CodeMountInDataDirectory, subject, "mount the whole volume, without a subPath or a mount "+
					"inside it", "the mount %s of container %s creates %s before the database does, so a replica with an empty volume "+
					"may fail to initialise", m.MountPath, c.Name, dir)
				f.Advisory = true
				out = append(out, f)
			}
		}
	}
	return out
}

// findMountAbove is like findMount, but ignores a mount at the path itself.
func (w *Workload) findMountAbove(c corev1.Container, file string) (volume, inVolume string, found bool) {
	mount, parent, found := w.findMount(c, path.Dir(file))
	return mount.Name, path.Join(parent, path.Base(file)), found
}

// checkSplitDirectory warns about a mount inside a directory, unless another check or the profile covers it.
func (w *Workload) checkSplitDirectory(d dataDirectory, dir string) (out []Finding) {
	covered := slices.Concat(joinEach(dir, d.Mountable), w.unmountableDirectories(w.database.Name))
	for _, other := range w.dataDirectories() {
		covered = append(covered, lists.Filter(other.paths, func(p string) bool { return !isWithinDirectory(dir, p) })...)
	}
	for _, m := range containerMounts(w.database) {
		if m.MountPath == dir || !isWithinDirectory(m.MountPath, dir) ||
			slices.ContainsFunc(covered, func(sub string) bool { return isWithinDirectory(m.MountPath, sub) }) {
			continue
		}
		hidesData := slices.ContainsFunc(joinEach(dir, d.Contains), func(sub string) bool { return isWithinDirectory(sub, m.MountPath) })
		if hidesData && !w.locateStorage(w.database, m.MountPath).onPVC {
			continue // see CheckDataOnPVC
		}
		f := w.newFinding(load.CodeMountInDataDirectory, w.database.Name+" "+m.MountPath, dataMountHint, "container %s mounts volume "+
			"%s at %s, inside the %s %s. The database cannot move files between the two, and a copy of one volume is incomplete",
			w.database.Name, m.Name, m.MountPath, d.Name, dir)
		f.Advisory = true
		out = append(out, f)
	}
	return out
}
