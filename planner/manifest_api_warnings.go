package planner

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// checkAPIWarnings adds API server warnings about changed objects to the plan. A warning that pods would not start becomes a refusal if the
// run creates such pods, because a healthy replica would go down and never recover.
func checkAPIWarnings(ps *planState, b *planBuilder) {
	warnedIn := map[string][]string{} // warning → clusters
	var order []string
	for _, s := range ps.clusters {
		for _, o := range s.objects {
			changes := objectChange(s.name, o)
			if o.PodsRefused != "" && (createsStatefulSetPods(s, o) || createsOtherWorkloadPods(o, changes)) {
				b.addRefusal(Refusal{
					Code: "pods-refused", Cluster: s.name,
					Message: fmt.Sprintf("%s: namespace %s would reject the pods of %s: %s", s.name, o.Ref.Namespace, o.Ref, o.PodsRefused),
					Hint:    podSecurityHint(ps.Topology, s),
				})
				continue
			}
			for _, text := range o.Warnings {
				switch hint := fatalWarningHint(ps.Topology, s, text); {
				case hint != "" && createsStatefulSetPods(s, o):
					b.addRefusal(Refusal{
						Code: "pods-refused", Cluster: s.name,
						Message: fmt.Sprintf("%s: new pods of %s would not start: %s", s.name, o.Ref, text), Hint: hint,
					})
				case changes != nil:
					note := fmt.Sprintf("the API server warns about %s: %s", o.Ref, text)
					if warnedIn[note] == nil {
						order = append(order, note)
					}
					warnedIn[note] = append(warnedIn[note], s.name)
				}
			}
		}
	}
	for _, note := range order {
		b.addNote(strings.Join(warnedIn[note], ", ") + ": " + note)
	}
}

// createsStatefulSetPods reports whether the StatefulSet is new, gets a new template, or lacks replicas.
func createsStatefulSetPods(s *targetCluster, o regions.ObjectState) bool {
	i := slices.IndexFunc(s.pools, func(p *pool) bool { return o.Ref.IsBuiltinKind("StatefulSet") && p.name == o.Ref.Name })
	if i < 0 {
		return false
	}
	p := s.pools[i]
	return p.live == nil || p.templateChanged || p.liveReplicas() < p.want || len(p.outdatedOrdinals()) > 0
}

func createsOtherWorkloadPods(o regions.ObjectState, change *ObjectChange) bool {
	return !o.Ref.IsBuiltinKind("StatefulSet") && change != nil && (change.Action == ActionCreate || change.ChangesTemplate())
}

func podSecurityHint(t *regions.Topology, s *targetCluster) string {
	return fmt.Sprintf("%s; to see the namespace's Pod Security level: kubectl --context %s get namespace %s --show-labels",
		t.PodSecurityHint(), ShellQuote(s.spec.Context), s.spec.Namespace)
}

// fatalWarningHint returns the next step for a warning that means that pods will not start, and "" for all other warnings.
func fatalWarningHint(t *regions.Topology, s *targetCluster, text string) string {
	if strings.Contains(text, "fractional byte value") && !strings.Contains(text, "[storage]") { // see refuseFractionalSizes
		return "use a whole number of bytes, such as 512Mi: the suffix m means one thousandth"
	}
	violated := regexp.MustCompile(`would violate PodSecurity "([a-z]+):`).FindStringSubmatch(text)
	if violated == nil || enforcedPodSecurityLevel(s) != violated[1] {
		return "" // that level only warns, or the enforced level is unknown
	}
	return podSecurityHint(t, s)
}

// enforcedPodSecurityLevel reads the namespace's enforce label (KEP-2579). It is empty if there is none.
func enforcedPodSecurityLevel(s *targetCluster) string {
	for _, o := range s.objects {
		if !o.Ref.IsBuiltinKind("Namespace") {
			continue
		}
		metadata, _ := o.Live["metadata"].(map[string]any)
		labels, _ := metadata["labels"].(map[string]any)
		level, _ := labels["pod-security.kubernetes.io/enforce"].(string)
		return level
	}
	return ""
}
