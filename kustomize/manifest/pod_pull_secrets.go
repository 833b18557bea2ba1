package manifest

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// pullSecretGap is a registry from which some workloads of a cluster pull with Secrets, and others without.
type pullSecretGap struct {
	registry string
	secrets  []string
	lacking  []podTemplate
	clusters []string
}

// CheckPullSecrets warns about workloads without a pull Secret, if another workload in their cluster has one and pulls from the same
// registry. Clusters are not compared, because the nodes of one may have credentials of their own. built has the objects of each cluster.
func CheckPullSecrets(t *regions.Topology, built map[string][]map[string]any) regions.Problems {
	var gaps []pullSecretGap
	for _, c := range t.OrderedClusters() {
		for _, gap := range findPullSecretGaps(t, c, podTemplates(built[c.Name])) {
			at := slices.IndexFunc(gaps, func(g pullSecretGap) bool {
				return g.registry == gap.registry && slices.Equal(g.secrets, gap.secrets)
			})
			if at < 0 {
				gaps = append(gaps, gap)
				continue
			}
			gaps[at].lacking, gaps[at].clusters = append(gaps[at].lacking, gap.lacking...), append(gaps[at].clusters, c.Name)
		}
	}
	return lists.Map(gaps, func(g pullSecretGap) regions.Problem { return g.warning(t) })
}

func findPullSecretGaps(t *regions.Topology, c regions.Cluster, all []podTemplate) []pullSecretGap {
	secrets, lacking := map[string][]string{}, map[string][]podTemplate{}
	replicas := replicaTemplates(t, c, all)
	for _, p := range all {
		isReplica := slices.ContainsFunc(replicas, func(r podTemplate) bool { return r.kind == p.kind && r.name == p.name })
		images := p.images
		if isReplica && len(p.pullSecrets) == 0 {
			images = append(slices.Clip(images), t.HelperImage()) // helper pods have the replicas' pull Secrets
		}
		for _, registry := range lists.SortedUnique(lists.Map(images, registryOf)) {
			if secrets[registry] = append(secrets[registry], p.pullSecrets...); len(p.pullSecrets) == 0 {
				lacking[registry] = append(lacking[registry], p)
			}
		}
	}
	var out []pullSecretGap
	for _, registry := range slices.Sorted(maps.Keys(lacking)) {
		if registry != "" && len(secrets[registry]) > 0 {
			out = append(out, pullSecretGap{registry, lists.SortedUnique(secrets[registry]), lacking[registry], []string{c.Name}})
		}
	}
	return out
}

// registryOf returns "" for an invalid image.
func registryOf(image string) string {
	named, err := reference.ParseNormalizedNamed(image)
	if err != nil {
		return ""
	}
	return reference.Domain(named)
}

func (g pullSecretGap) warning(t *regions.Topology) regions.Problem {
	workloads := lists.SortedUnique(lists.Map(g.lacking, func(p podTemplate) string {
		if !slices.ContainsFunc(p.images, func(image string) bool { return registryOf(image) == g.registry }) {
			return "the helper pods of " + p.kind + " " + texts.SafeValue(p.name)
		}
		return p.kind + " " + texts.SafeValue(p.name)
	}))
	where, owner := "all clusters", "spec"
	if len(g.clusters) < len(t.OrderedClusters()) {
		where, owner = "cluster "+strings.Join(g.clusters, ", "), "each of those clusters"
	}
	return regions.Problem{
		Severity: regions.SeverityWarning, Code: load.CodePullSecretMissing, Path: "spec.patches",
		Message: fmt.Sprintf("in %s, some pods pull from %s with the Secret %s, but these have no imagePullSecrets: %s", where,
			g.registry, texts.SafeValue(strings.Join(g.secrets, ", ")), strings.Join(workloads, ", ")),
		Hint: texts.SafeLine("unless their images are public, add to the patches of " + owner + ", which restarts those pods: " +
			"patches: [" + strings.Join(g.patches(), ", ") + "]"),
	}
}

// patches returns the topology's entries that close the gap.
func (g pullSecretGap) patches() []string {
	value := strings.Join(lists.Map(g.secrets, func(name string) string { return fmt.Sprintf("{name: %q}", name) }), ", ")
	names := map[string][]string{}
	for _, p := range g.lacking {
		names[p.kind] = append(names[p.kind], regexp.QuoteMeta(p.name))
	}
	return lists.Map(slices.Sorted(maps.Keys(names)), func(kind string) string {
		template := "/spec/template"
		if kind == "CronJob" {
			template = "/spec/jobTemplate/spec/template"
		}
		return fmt.Sprintf("{target: {kind: %s, name: %s}, patch: '- {op: add, path: %s/spec/imagePullSecrets, value: [%s]}'}", kind,
			strings.Join(lists.SortedUnique(names[kind]), "|"), template, value)
	})
}
