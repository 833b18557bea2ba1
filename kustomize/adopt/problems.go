package adopt

import (
	"fmt"
	"slices"

	"github.com/hashicorp/go-multierror"
)

// problemsOf reports everything that must be fixed before the StatefulSets can be adopted.
func problemsOf(clusters []Cluster, sets []string) error {
	var problems *multierror.Error
	for _, c := range clusters {
		found := 0
		for _, set := range ofKind(c.Objects, "StatefulSet") {
			if !slices.Contains(sets, nameOf(set)) {
				continue
			}
			found++
			for _, problem := range setProblems(c, set) {
				problems = multierror.Append(problems, fmt.Errorf("%s: StatefulSet %s/%s %w", c.Name, c.Namespace, nameOf(set), problem))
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
	return &Unfit{problems}
}

func setProblems(c Cluster, set map[string]any) []error {
	var errs []error
	add := func(format string, args ...any) { errs = append(errs, fmt.Errorf(format, args...)) }
	replicas := number(set, 1, "spec", "replicas")
	if text(set, "spec", "updateStrategy", "type") == "OnDelete" {
		add("has updateStrategy OnDelete, but quorate needs RollingUpdate to update one replica at a time. To switch without restarting "+
			"pods, run: kubectl --context %s -n %s patch statefulset %s --type merge -p "+
			"'{\"spec\":{\"updateStrategy\":{\"type\":\"RollingUpdate\",\"rollingUpdate\":{\"partition\":%d}}}}'", c.Context,
			c.Namespace, nameOf(set), replicas)
	}
	current, update := text(set, "status", "currentRevision"), text(set, "status", "updateRevision")
	switch {
	case number(set, 0, "status", "observedGeneration") < number(set, 0, "metadata", "generation"):
		add("was just modified, and its controller has not processed the change yet. Wait a few seconds, then re-run the command")
	case replicas > 0 && current != update:
		add("has a rolling update in progress (revision %s → %s), which may be stalled. Finish or roll back the update before adopting. "+
			"To check its progress, run: kubectl --context %s -n %s rollout status statefulset %s", current, update, c.Context,
			c.Namespace, nameOf(set))
	}
	if start := number(set, 0, "spec", "ordinals", "start"); start != 0 {
		add("cannot be adopted: its ordinals start at %d (spec.ordinals.start), but quorate requires them to start at 0", start)
	}
	if text(set, "spec", "serviceName") == "" {
		add("cannot be adopted: it has no governing Service (spec.serviceName, an immutable field), which quorate needs to discover pod " +
			"addresses")
	}
	for _, owner := range owners(set) {
		add("is owned by %s, whose controller would revert quorate's changes. To adopt the StatefulSet, first stop that controller from "+
			"managing it and remove the owner reference", owner)
	}
	return errs
}

// owners returns the kind and name of each owner reference, sorted.
func owners(object map[string]any) []string {
	var out []string
	for _, o := range items(object, "metadata", "ownerReferences") {
		out = append(out, text(o, "kind")+" "+text(o, "name"))
	}
	slices.Sort(out)
	return out
}
