package manifest

import (
	"fmt"
	"strings"

	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const nodeUpgradesGuide = "`quorate explain guides/node-upgrades`"

// CheckEvictions returns a note if the evictions that the built PodDisruptionBudgets allow at the same time can lose the quorum.
func CheckEvictions(t *regions.Topology, built map[string][]map[string]any) regions.Problems {
	if t.Spec.EvictionWebhook != nil {
		return checkUnhealthyPodPolicy(t, built)
	}
	layout := WorstCaseLayout(t, built)
	var all []survival.DisruptionBudget
	var uncovered []string
	for _, c := range t.OrderedClusters() {
		budgets, isCovered := disruptionBudgetsOf(t, c, built[c.Name])
		hint := "allow fewer evictions with a PodDisruptionBudget, or add replicas in other clusters"
		if !isCovered {
			uncovered = append(uncovered, c.Name)
			hint = "add a PodDisruptionBudget with `maxUnavailable: 1` that selects all of the database's pods"
		}
		if evicted := layout.EvictionsLosingQuorum(budgets); evicted != nil {
			return evictionNote(fmt.Sprintf("draining nodes in cluster %s alone can evict %s, which loses quorum", c.Name,
				describeEvictions(evicted)), hint+"; see "+nodeUpgradesGuide)
		}
		all = append(all, budgets...)
	}
	evicted := layout.EvictionsLosingQuorum(all)
	if evicted == nil {
		return nil
	}
	why := "A PodDisruptionBudget covers only its own cluster"
	if len(uncovered) > 0 {
		why = "Replicas in " + joinAtMost(uncovered) + " have no PodDisruptionBudget"
	}
	return evictionNote(fmt.Sprintf("simultaneous node drains in several clusters can lose quorum, by evicting %s. %s",
		describeEvictions(evicted), why), "set spec.evictionWebhook, or upgrade the nodes of one cluster at a time; see "+
		nodeUpgradesGuide)
}

// checkUnhealthyPodPolicy returns a note if a PodDisruptionBudget can reject an eviction that the webhook has admitted.
func checkUnhealthyPodPolicy(t *regions.Topology, built map[string][]map[string]any) regions.Problems {
	for _, r := range t.MemberReplicas() {
		if r.ID.Ordinal > 0 {
			continue
		}
		pods := schedulingRulesOf(FindObject(built[r.ID.Cluster], "StatefulSet", r.ID.Pool))
		for _, pdb := range decodeObjects[policyv1.PodDisruptionBudget](built[r.ID.Cluster], "PodDisruptionBudget") {
			if policy := pdb.Spec.UnhealthyPodEvictionPolicy; pods.selectsOwnPods(pdb.Spec.Selector) &&
				(policy == nil || *policy != policyv1.AlwaysAllow) {
				return regions.Problems{{
					Severity: regions.SeverityNote, Code: load.CodeDrainsBlocked, Path: "spec.evictionWebhook",
					Message: "PodDisruptionBudget " + pdb.Name + " can block the eviction of a replica that is down",
					Hint:    "set its unhealthyPodEvictionPolicy to AlwaysAllow, because the webhook protects a replica that is needed",
				}}
			}
		}
	}
	return nil
}

func evictionNote(message, hint string) regions.Problems {
	return regions.Problems{{
		Severity: regions.SeverityNote, Code: load.CodeDrainsLoseQuorum, Path: "spec.regions", Message: message, Hint: hint,
	}}
}

func describeEvictions(evicted []regions.ReplicaID) string {
	if len(evicted) == 1 {
		return evicted[0].String()
	}
	return fmt.Sprintf("%d replicas (such as %s)", len(evicted), joinAtMost(lists.Map(evicted, regions.ReplicaID.String)))
}

func joinAtMost(names []string) string {
	const shown = 5
	if len(names) > shown {
		return strings.Join(names[:shown], ", ") + ", …"
	}
	return strings.Join(names, ", ")
}

// disruptionBudgetsOf returns the evictions that a cluster allows while all replicas are ready, and whether a PodDisruptionBudget selects
// every voter. The Eviction API never evicts a pod that several budgets select, and always evicts one that none selects.
func disruptionBudgetsOf(t *regions.Topology, c regions.Cluster, objects []map[string]any) (_ []survival.DisruptionBudget, isCovered bool) {
	pdbs := decodeObjects[policyv1.PodDisruptionBudget](objects, "PodDisruptionBudget")
	budgets, selected := make([]survival.DisruptionBudget, len(pdbs)), make([]int, len(pdbs))
	var unlimited []regions.ReplicaID
	for _, pool := range t.Pools(c) {
		pods := schedulingRulesOf(FindObject(objects, "StatefulSet", pool.Name))
		var matching []int
		for i, pdb := range pdbs {
			if pdb.Namespace == pods.namespace && pods.selectsOwnPods(pdb.Spec.Selector) {
				matching, selected[i] = append(matching, i), selected[i]+pool.Replicas
			}
		}
		for ordinal := range pool.Replicas {
			id := regions.ReplicaID{Cluster: c.Name, Pool: pool.Name, Ordinal: ordinal}
			switch {
			case len(matching) == 1:
				budgets[matching[0]].Replicas = append(budgets[matching[0]].Replicas, id)
			case len(matching) == 0 && t.IsVotingPool(pool.Name):
				unlimited = append(unlimited, id)
			}
		}
	}
	for i, pdb := range pdbs {
		budgets[i].Allowed = allowedDisruptions(pdb.Spec, selected[i])
	}
	return append(budgets, survival.DisruptionBudget{Replicas: unlimited, Allowed: len(unlimited)}), len(unlimited) == 0
}

// allowedDisruptions follows the disruption controller (kubernetes, pkg/controller/disruption, getExpectedPodCount): percentages are
// rounded up, and a budget with neither field allows no eviction.
func allowedDisruptions(spec policyv1.PodDisruptionBudgetSpec, pods int) int {
	if n, err := intstr.GetScaledValueFromIntOrPercent(spec.MaxUnavailable, pods, true); err == nil {
		return n
	}
	if n, err := intstr.GetScaledValueFromIntOrPercent(spec.MinAvailable, pods, true); err == nil {
		return max(0, pods-n)
	}
	return 0
}
