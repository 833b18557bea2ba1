package manifest

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// VerifyDataOnClaimTemplates fails unless every directory of the database is known to be on a PVC from a volumeClaimTemplate. Unlike
// CheckDataOnPVC, it also fails if a directory cannot be determined.
func (w *Workload) VerifyDataOnClaimTemplates() error {
	directories := w.dataDirectories()
	if len(directories)+len(w.profile.DataPaths) == 0 {
		return fmt.Errorf("profile %q declares no data directory (dataPaths)", w.topology.Spec.Profile)
	}
	if err := w.verifyDataPaths(); err != nil || len(directories) == 0 {
		return err
	}
	if missing := w.MissingConfigMaps(); len(missing) > 0 {
		return fmt.Errorf("cannot read ConfigMap %s, which configures the database", strings.Join(missing, ", "))
	}
	if w.missingEnv {
		return errors.New("the database container imports variables with envFrom, and they could set a data directory")
	}
	for _, d := range directories {
		if !d.resolved || !w.command.complete || d.Required && len(d.paths) == 0 {
			return fmt.Errorf("cannot determine the %s from the pod template", d.Name)
		}
		for _, dir := range d.paths {
			locations := w.storageLocations(d, dir)
			if at := slices.IndexFunc(locations, func(l storageLocation) bool { return !w.isOnClaimTemplate(l) }); at >= 0 {
				return fmt.Errorf("the %s %s is on %s, not on a PVC from a volumeClaimTemplate", d.Name, dir, locations[at].volume)
			}
		}
	}
	return nil
}

func (w *Workload) isOnClaimTemplate(l storageLocation) bool {
	return slices.ContainsFunc(regions.VolumeTemplatesOf(w.statefulSet), func(v regions.VolumeTemplate) bool {
		return l.volume == describeClaimTemplate(v.Name)
	})
}

func describeClaimTemplate(name string) string { return "PVC " + name }
