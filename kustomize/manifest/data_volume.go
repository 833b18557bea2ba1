package manifest

import (
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// DataVolume is where a replica keeps its data directory.
type DataVolume struct {
	// Mount is the database container's mount that contains the directory. Its name is that of a volumeClaimTemplate.
	Mount corev1.VolumeMount
	// Directory is the absolute path of the data directory in the container.
	Directory string
}

// DatabaseContainerName returns "" if the pod template has no such container.
func (w *Workload) DatabaseContainerName() string { return w.database.Name }

// DataVolume locates the data directory, for a restore. It fails unless all of the database's data is in that one directory, on a PVC
// from a volumeClaimTemplate.
func (w *Workload) DataVolume() (DataVolume, error) {
	var out DataVolume
	for _, d := range w.dataDirectories() {
		switch {
		case !d.Required && len(d.paths) == 0:
		case !d.Required:
			return out, fmt.Errorf("the %s %s is separate from the data directory", d.Name, d)
		case len(d.paths) != 1 || !isResolvedPath(d.paths[0]):
			return out, fmt.Errorf("cannot determine the %s from the pod template", d.Name)
		default:
			out.Directory = d.paths[0]
			out.Mount, _, _ = w.findMount(w.database, out.Directory)
			if slices.ContainsFunc(w.storageLocations(d, out.Directory), func(l storageLocation) bool {
				return l.volume != w.locateStorage(w.database, out.Directory).volume
			}) {
				return out, fmt.Errorf("the %s %s spans several volumes", d.Name, d)
			}
		}
	}
	if a := w.profile.Archive; a != nil {
		out.Directory = a.DataDirectory
		out.Mount, _, _ = w.findMount(w.database, out.Directory)
	}
	if out.Directory == "" {
		return out, errors.New("the database profile declares no data directory")
	}
	templates, _ := nestedMap(w.statefulSet, "spec")["volumeClaimTemplates"].([]any)
	if !slices.ContainsFunc(templates, func(t any) bool {
		template, _ := t.(map[string]any)
		return nestedMap(template, "metadata")["name"] == out.Mount.Name
	}) {
		return out, fmt.Errorf("the data directory %s is not on a PVC from a volumeClaimTemplate", out.Directory)
	}
	return out, nil
}
