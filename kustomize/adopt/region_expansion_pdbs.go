package adopt

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"
)

// pdbBlocksDrains reports whether a PodDisruptionBudget allows no eviction even if all replicas are healthy, and which setting causes that.
// Like the disruption controller, it rounds percentages up.
func pdbBlocksDrains(budget map[string]any, replicas int) (setting string, blocks bool) {
	for _, field := range []string{"minAvailable", "maxUnavailable"} {
		if nestedField(budget, "spec", field) == nil {
			continue
		}
		value := intstr.Parse(fmt.Sprint(nestedField(budget, "spec", field)))
		allowed, err := intstr.GetScaledValueFromIntOrPercent(&value, replicas, true)
		if field == "minAvailable" {
			allowed = replicas - allowed
		}
		return field + ": " + value.String(), err == nil && replicas > 0 && allowed <= 0
	}
	return "", false
}

// maxUnavailableOnePatch replaces minAvailable with maxUnavailable: 1, which works for any replica count.
func maxUnavailableOnePatch() []string {
	return []string{formatJSONPatchOp("remove", "/spec/minAvailable", nil), formatJSONPatchOp("add", "/spec/maxUnavailable", 1)}
}

// adaptPDBs relaxes the PDBs that would block every drain in a new cluster with fewer replicas. A PDB that also blocks drains in the
// source cluster is assumed to be intentional.
func (w *regionExpansion) adaptPDBs(c *clusterInventory) {
	for _, budget := range w.sharedBaseObjects("PodDisruptionBudget") {
		setting, blocks := pdbBlocksDrains(budget, c.replicaCounts[w.stsName])
		_, intentional := pdbBlocksDrains(budget, nestedInt(w.clusters[0].statefulSets[0], 1, "spec", "replicas"))
		switch {
		case !blocks:
		case intentional:
			w.addNote("PodDisruptionBudget %s (%s) blocks every node drain in %s, and will also block drains in the new clusters. To "+
				"allow "+
				"drains, set maxUnavailable: 1 instead", objectName(budget), setting, w.clusters[0].Name)
		default:
			c.addPatch("With this number of replicas, "+setting+" would block every node drain.", budget, maxUnavailableOnePatch()...)
			w.addNote("%s: PodDisruptionBudget %s (%s) would block every node drain with a replica count of %d, so %s sets "+
				"maxUnavailable: "+
				"1 in this cluster", c.Name, objectName(budget), setting, c.replicaCounts[w.stsName], RegionExpansionFile)
		}
	}
}

// noteBlockingSourcePDBs warns about PDBs that will block every drain once a source cluster is scaled down. It only suggests a patch,
// because the cluster's owner chose the PDB.
func (w *regionExpansion) noteBlockingSourcePDBs(c clusterInventory) {
	for _, budget := range filterByKind(c.objects, "PodDisruptionBudget") {
		setting, blocks := pdbBlocksDrains(budget, c.replicaCounts[w.stsName])
		if _, already := pdbBlocksDrains(budget, nestedInt(c.statefulSets[0], 1, "spec", "replicas")); blocks && !already {
			w.addNote("%s: PodDisruptionBudget %s (%s) will block every node drain once the replica count is scaled down to %d. To allow "+
				"drains, add this to the cluster's entry in %s: patches: [{target: {kind: PodDisruptionBudget, name: %s}, patch: \"- "+
				"%s\"}]", c.Name, objectName(budget), setting, c.replicaCounts[w.stsName], RegionExpansionFile, objectName(budget),
				strings.Join(maxUnavailableOnePatch(),
					`\n- `))
		}
	}
}
