package adopt

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"
)

// blocksDrains reports whether a PodDisruptionBudget allows no eviction even if all replicas are healthy, and which setting causes that.
// Like the disruption controller, it rounds percentages up.
func blocksDrains(budget map[string]any, replicas int) (setting string, blocks bool) {
	for _, field := range []string{"minAvailable", "maxUnavailable"} {
		if at(budget, "spec", field) == nil {
			continue
		}
		value := intstr.Parse(fmt.Sprint(at(budget, "spec", field)))
		allowed, err := intstr.GetScaledValueFromIntOrPercent(&value, replicas, true)
		if field == "minAvailable" {
			allowed = replicas - allowed
		}
		return field + ": " + value.String(), err == nil && replicas > 0 && allowed <= 0
	}
	return "", false
}

// oneUnavailableOps replaces minAvailable with maxUnavailable: 1, which works for any replica count.
func oneUnavailableOps() []string {
	return []string{jsonOp("remove", "/spec/minAvailable", nil), jsonOp("add", "/spec/maxUnavailable", 1)}
}

// adaptBudgets relaxes the PDBs that would block every drain in a new cluster with fewer replicas. A PDB that also blocks drains in the
// source cluster is assumed to be intentional.
func (w *way) adaptBudgets(c *collected) {
	for _, budget := range w.baseObjects("PodDisruptionBudget") {
		setting, blocks := blocksDrains(budget, c.sizes[w.set])
		_, intentional := blocksDrains(budget, number(w.clusters[0].sets[0], 1, "spec", "replicas"))
		switch {
		case !blocks:
		case intentional:
			w.note("PodDisruptionBudget %s (%s) blocks every node drain in %s, and will also block drains in the new clusters. To allow "+
				"drains, set maxUnavailable: 1 instead", nameOf(budget), setting, w.clusters[0].Name)
		default:
			c.addPatch("With this number of replicas, "+setting+" would block every node drain.", budget, oneUnavailableOps()...)
			w.note("%s: PodDisruptionBudget %s (%s) would block every node drain with a replica count of %d, so %s sets maxUnavailable: "+
				"1 in this cluster", c.Name, nameOf(budget), setting, c.sizes[w.set], SpreadFile)
		}
	}
}

// noteSourceBudgets warns about PDBs that will block every drain once a source cluster is scaled down. It only suggests a patch, because
// the cluster's owner chose the PDB.
func (w *way) noteSourceBudgets(c collected) {
	for _, budget := range ofKind(c.objects, "PodDisruptionBudget") {
		setting, blocks := blocksDrains(budget, c.sizes[w.set])
		if _, already := blocksDrains(budget, number(c.sets[0], 1, "spec", "replicas")); blocks && !already {
			w.note("%s: PodDisruptionBudget %s (%s) will block every node drain once the replica count is scaled down to %d. To allow "+
				"drains, add this to the cluster's entry in %s: patches: [{target: {kind: PodDisruptionBudget, name: %s}, patch: \"- "+
				"%s\"}]", c.Name, nameOf(budget), setting, c.sizes[w.set], SpreadFile, nameOf(budget), strings.Join(oneUnavailableOps(),
				`\n- `))
		}
	}
}
