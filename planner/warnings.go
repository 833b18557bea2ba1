package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// judgeWarnings adds the warnings of API servers to the plan, if the object in question changes. A warning that means that pods
// would not start is a refusal if the run would create such pods: a healthy replica would be taken down and never come back.
func judgeWarnings(pic *picture, d *draft) {
	said := map[string][]string{} // warning → clusters
	var order []string
	for _, s := range pic.sites {
		for _, o := range s.objects {
			changes := objectChange(s.name, o)
			if o.PodsRefused != "" && (makesPods(s, o) || remakesPods(o, changes)) {
				d.refuse(Refusal{
					Code: "pods-refused", Cluster: s.name,
					Message: fmt.Sprintf("%s: namespace %s would reject the pods of %s: %s", s.name, o.Ref.Namespace, o.Ref, o.PodsRefused),
					Hint:    securityHint(pic.Topology, s),
				})
				continue
			}
			for _, text := range o.Warnings {
				switch hint := stopsPods(pic.Topology, s, text); {
				case hint != "" && makesPods(s, o):
					d.refuse(Refusal{
						Code: "pods-refused", Cluster: s.name,
						Message: fmt.Sprintf("%s: new pods of %s would not start: %s", s.name, o.Ref, text), Hint: hint,
					})
				case changes != nil:
					note := fmt.Sprintf("the API server warns about %s: %s", o.Ref, text)
					if said[note] == nil {
						order = append(order, note)
					}
					said[note] = append(said[note], s.name)
				}
			}
		}
	}
	for _, note := range order {
		d.note(strings.Join(said[note], ", ") + ": " + note)
	}
}

// makesPods reports whether the run creates pods of a StatefulSet: it is new, its template changes, or it lacks replicas.
func makesPods(s *site, o regions.ObjectState) bool {
	i := slices.IndexFunc(s.pools, func(p *pool) bool { return o.Ref.Is("StatefulSet") && p.name == o.Ref.Name })
	if i < 0 {
		return false
	}
	p := s.pools[i]
	return p.live == nil || p.templateChanged || p.replicas() < p.want || len(p.outdated()) > 0
}

// remakesPods reports whether a change gives new pods to a workload other than a StatefulSet.
func remakesPods(o regions.ObjectState, change *ObjectChange) bool {
	return !o.Ref.Is("StatefulSet") && change != nil && (change.Action == ActionCreate || change.ChangesTemplate())
}

// securityHint says what to do if the rules of a namespace reject the pods.
func securityHint(t *regions.Topology, s *site) string {
	return fmt.Sprintf("%s; to see the namespace's Pod Security level: kubectl --context %s get namespace %s --show-labels",
		t.SecurityHint(), ShellWord(s.cluster.Context), s.cluster.Namespace)
}

// stopsPods says what to do about a warning that means that pods will not start. It is empty for all other warnings.
func stopsPods(t *regions.Topology, s *site, text string) string {
	if strings.Contains(text, "fractional byte value") && !strings.Contains(text, "[storage]") { // see refuseFractionalSizes
		return "use a whole number of bytes, such as 512Mi: the suffix m means one thousandth"
	}
	violated := regexp.MustCompile(`would violate PodSecurity "([a-z]+):`).FindStringSubmatch(text)
	if violated == nil || podSecurity(s) != violated[1] {
		return "" // that level only warns, or it is not known what the cluster enforces
	}
	return securityHint(t, s)
}

// podSecurity returns the level that the deployment's namespace enforces (KEP-2579). It is empty if the namespace has no such label.
func podSecurity(s *site) string {
	for _, o := range s.objects {
		if !o.Ref.Is("Namespace") {
			continue
		}
		metadata, _ := o.Live["metadata"].(map[string]any)
		labels, _ := metadata["labels"].(map[string]any)
		level, _ := labels["pod-security.kubernetes.io/enforce"].(string)
		return level
	}
	return ""
}
