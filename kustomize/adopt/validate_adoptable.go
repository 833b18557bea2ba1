package adopt

import (
	"fmt"
	"slices"

	"github.com/hashicorp/go-multierror"
)

// checkAdoptable reports everything that must be fixed before the StatefulSets can be adopted.
func checkAdoptable(clusters []Cluster, statefulSets []string) error {
	var problems *multierror.Error
	for _, c := range clusters {
		found := 0
		for _, sts := range filterByKind(c.Objects, "StatefulSet") {
			if !slices.Contains(statefulSets, objectName(sts)) {
				continue
			}
			found++
			for _, problem := range statefulSetProblems(c, sts) {
				problems = multierror.Append(problems, fmt.Errorf("%s: StatefulSet %s/%s %w", c.Name, c.Namespace, objectName(sts),
					problem))
			}
		}
		if found == 0 {
			problems = multierror.Append(problems, fmt.Errorf("%s: namespace %s contains none of the StatefulSets to adopt. Omit this "+
				"cluster, or select the correct namespace with --namespace %s=…", c.Name, c.Namespace, c.Name))
		}
	}
	if problems == nil {
		return nil
	}
	return &NotAdoptableError{problems}
}

func statefulSetProblems(c Cluster, sts map[string]any) []error {
	var errs []error
	add := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	replicas := nestedInt(sts, 1, "spec", "replicas")
	if nestedString(sts, "spec", "updateStrategy", "type") == "OnDelete" {
		add("has updateStrategy OnDelete, but quorate needs RollingUpdate to update one replica at a time. To switch without restarting "+
			"pods, run: kubectl --context %s -n %s patch statefulset %s --type merge -p "+
			"'{\"spec\":{\"updateStrategy\":{\"type\":\"RollingUpdate\",\"rollingUpdate\":{\"partition\":%d}}}}'", c.Context,
			c.Namespace, objectName(sts), replicas)
	}
	current, update := nestedString(sts, "status", "currentRevision"), nestedString(sts, "status", "updateRevision")
	switch {
	case nestedInt(sts, 0, "status", "observedGeneration") < nestedInt(sts, 0, "metadata", "generation"):
		add("was just modified, and its controller has not processed the change yet. Wait a few seconds, then re-run the command")
	case replicas > 0 && current != update:
		add("has a rolling update in progress (revision %s → %s), which may be stalled. Finish or roll back the update before adopting. "+
			"To check its progress, run: kubectl --context %s -n %s rollout status statefulset %s", current, update, c.Context,
			c.Namespace, objectName(sts))
	}
	if start := nestedInt(sts, 0, "spec", "ordinals", "start"); start != 0 {
		add("cannot be adopted: its ordinals start at %d (spec.ordinals.start), but quorate requires them to start at 0", start)
	}
	if nestedString(sts, "spec", "serviceName") == "" {
		add("cannot be adopted: it has no governing Service (spec.serviceName, an immutable field), which quorate needs to discover pod " +
			"addresses")
	}
	for _, owner := range describeOwners(sts) {
		add("is owned by %s, whose controller would revert quorate's changes. To adopt the StatefulSet, first stop that controller from "+
			"managing it and remove the owner reference", owner)
	}
	return errs
}

// describeOwners returns the kind and name of each owner reference, sorted.
func describeOwners(object map[string]any) []string {
	var out []string
	for _, o := range nestedObjects(object, "metadata", "ownerReferences") {
		out = append(out, nestedString(o, "kind")+" "+nestedString(o, "name"))
	}
	slices.Sort(out)
	return out
}
