package manifest

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions/load"
)

// dataPath is a path from the profile's dataPaths, or a writable mount below one.
type dataPath struct {
	container, dir string
	location       storageLocation
}

func (p dataPath) String() string { return "data path " + p.dir + " of container " + p.container }

// dataPaths skips the containers that this StatefulSet lacks.
func (w *Workload) dataPaths() (out []dataPath) {
	for _, c := range w.allContainers() {
		for _, dir := range lists.Map(w.profile.DataPaths[c.Name], path.Clean) {
			out = append(out, dataPath{c.Name, dir, w.locateStorage(c, dir)})
			for _, m := range c.VolumeMounts {
				if below := path.Clean(m.MountPath); strings.HasPrefix(below, dir+"/") && !m.ReadOnly {
					out = append(out, dataPath{c.Name, below, w.locateStorage(c, below)})
				}
			}
		}
	}
	return out
}

func (w *Workload) checkDataPathsOnPVC() []Finding {
	return lists.Map(lists.Filter(w.dataPaths(), func(p dataPath) bool { return !p.location.onPVC }), func(p dataPath) Finding {
		return w.newFinding(load.CodeDataNotOnPVC, p.String(), "mount a PVC at that path, or correct dataPaths in the profile",
			"the %s is not on a PVC, but on %s", p, p.location.volume)
	})
}

// verifyDataPaths also fails for a container that is missing, because its name may be misspelled.
func (w *Workload) verifyDataPaths() error {
	names := lists.Map(w.allContainers(), func(c corev1.Container) string { return c.Name })
	if missing := lists.Difference(slices.Sorted(maps.Keys(w.profile.DataPaths)), names); len(missing) > 0 {
		return fmt.Errorf("the profile's dataPaths name container %s, which is not in the pod template", missing[0])
	}
	for _, p := range w.dataPaths() {
		if !w.isOnClaimTemplate(p.location) {
			return fmt.Errorf("the %s is on %s, not on a PVC from a volumeClaimTemplate", p, p.location.volume)
		}
	}
	return nil
}
