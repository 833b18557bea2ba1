package kustomize

import (
	"embed"
	"fmt"
	"path"

	"quorate.dev/quorate/regions"
)

//go:embed perzone
var perZoneTemplates embed.FS

// zoneDir returns the kustomize directory of a zone's StatefulSet in an overlay.
func zoneDir(zone string) string { return "zone-" + zone }

// moveStatefulSet moves the base's StatefulSet into a directory of its own, which the directory of each zone includes:
// kustomize can include a directory twice, but no file from outside of its own directory.
func moveStatefulSet(files map[string][]byte, v values) error {
	files["base/statefulset/statefulset.yaml"] = files["base/statefulset.yaml"]
	delete(files, "base/statefulset.yaml")
	return expandTemplate(files, perZoneTemplates, "perzone/base.yaml", "base/statefulset/kustomization.yaml", v)
}

// renderZones writes the StatefulSet of each zone of a cluster, which replace the overlay's patch.
func renderZones(files map[string][]byte, p Profile, dir string, v values) error {
	delete(files, path.Join(dir, "statefulset.yaml"))
	for _, pool := range v.Pools {
		own := v
		own.Set, own.Zone, own.Pools = pool.Name, pool.Zone, []poolValues{pool}
		to := path.Join(dir, pool.Dir)
		if err := expandTemplate(files, p.manifests, "overlay/statefulset.yaml", path.Join(to, "statefulset.yaml"), own); err != nil {
			return err
		}
		if err := expandTemplate(files, perZoneTemplates, "perzone/kustomization.yaml", path.Join(to, "kustomization.yaml"),
			own); err != nil {
			return err
		}
	}
	return nil
}

// zonesProblem returns what prevents StatefulSets for each zone from being rendered, or nil. Parse reports the same with its
// place in the file.
func zonesProblem(t *regions.Topology) []error {
	if !t.SetPerZone() {
		return nil
	}
	var errs []error
	for _, c := range t.OrderedClusters() {
		if len(c.Zones) == 0 {
			errs = append(errs, fmt.Errorf("spec.regions: cluster %s lists no zones. List its availability zones, because "+
				"`locality.zone: statefulSetPerZone` creates one StatefulSet per zone", c.Name))
		}
	}
	return errs
}
