package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// judgeWarnings adds API server warnings about changed objects to the plan. A warning that pods would not start becomes a refusal if the
// run creates such pods, because a healthy replica would go down and never recover.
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

// makesPods reports whether the StatefulSet is new, gets a new template, or lacks replicas.
func makesPods(s *site, o regions.ObjectState) bool {
	i := slices.IndexFunc(s.pools, func(p *pool) bool { return o.Ref.Is("StatefulSet") && p.name == o.Ref.Name })
	if i < 0 {
		return false
	}
	p := s.pools[i]
	return p.live == nil || p.templateChanged || p.replicas() < p.want || len(p.outdated()) > 0
}

func remakesPods(o regions.ObjectState, change *ObjectChange) bool {
	return !o.Ref.Is("StatefulSet") && change != nil && (change.Action == ActionCreate || change.ChangesTemplate())
}

func securityHint(t *regions.Topology, s *site) string {
	return fmt.Sprintf("%s; to see the namespace's Pod Security level: kubectl --context %s get namespace %s --show-labels",
		t.SecurityHint(), ShellWord(s.cluster.Context), s.cluster.Namespace)
}

// stopsPods returns the next step for a warning that means that pods will not start, and "" for all other warnings.
func stopsPods(t *regions.Topology, s *site, text string) string {
	if strings.Contains(text, "fractional byte value") && !strings.Contains(text, "[storage]") { // see refuseFractionalSizes
		return "use a whole number of bytes, such as 512Mi: the suffix m means one thousandth"
	}
	violated := regexp.MustCompile(`would violate PodSecurity "([a-z]+):`).FindStringSubmatch(text)
	if violated == nil || podSecurity(s) != violated[1] {
		return "" // that level only warns, or the enforced level is unknown
	}
	return securityHint(t, s)
}

// podSecurity reads the namespace's enforce label (KEP-2579). It is empty if there is none.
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
