package manifest

import (
	"maps"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// podTemplate is the part of a workload's pod template that decides where its pods run and how they pull images.
type podTemplate struct {
	kind, name string
	corev1.PodSpec
	images []string
	// pullSecrets are the template's own or, without any, those of its ServiceAccount, as in Kubernetes' admission. They are sorted.
	pullSecrets []string
}

// podTemplates returns the templates of all workloads among the objects of a cluster.
func podTemplates(objects []map[string]any) []podTemplate {
	var out []podTemplate
	for _, object := range objects {
		spec := nestedMap(object, "spec", "template", "spec")
		if regions.IsKind(object, "CronJob") {
			spec = nestedMap(object, "spec", "jobTemplate", "spec", "template", "spec")
		}
		images := slices.Concat(stringsAt(spec["initContainers"], "image"), stringsAt(spec["containers"], "image"))
		if len(images) == 0 {
			continue
		}
		p := podTemplate{name: objectName(object), images: images, pullSecrets: stringsAt(spec["imagePullSecrets"], "name")}
		p.kind, _ = object["kind"].(string)
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(map[string]any{ // as in schedulingRulesOf
			"affinity": spec["affinity"], "nodeSelector": spec["nodeSelector"], "tolerations": spec["tolerations"],
		}, &p.PodSpec)
		if len(p.pullSecrets) == 0 {
			account, _ := spec["serviceAccountName"].(string)
			if account == "" {
				account = "default"
			}
			p.pullSecrets = stringsAt(FindObject(objects, "ServiceAccount", account)["imagePullSecrets"], "name")
		}
		p.pullSecrets = lists.SortedUnique(p.pullSecrets)
		out = append(out, p)
	}
	return out
}

// stringsAt returns the non-empty values of a key in a list of objects.
func stringsAt(list any, key string) (out []string) {
	items, _ := list.([]any)
	for _, item := range items {
		if value, _ := valueAtPointer(item, key).(string); value != "" {
			out = append(out, value)
		}
	}
	return out
}

// replicaTemplates returns the templates of a cluster's members or, if it has none, of its read replicas.
func replicaTemplates(t *regions.Topology, c regions.Cluster, all []podTemplate) []podTemplate {
	pools := lists.Filter(t.Pools(c), func(p regions.PoolSize) bool { return p.Replicas > 0 && !t.IsReadPool(p.Name) })
	if len(pools) == 0 {
		pools = t.Pools(c)
	}
	return lists.Filter(all, func(p podTemplate) bool {
		return p.kind == "StatefulSet" && slices.ContainsFunc(pools, func(pool regions.PoolSize) bool { return pool.Name == p.name })
	})
}

// JobPlacement returns the settings with which a pod runs on the members' nodes in any of the clusters, in any availability zone: all
// their tolerations, the node selector that they share, and any of their required node affinities. It has the pull Secrets of all
// workloads. dropped lists the node selector's keys whose values differ.
func JobPlacement(t *regions.Topology, built map[string][]map[string]any, clusters []string) (spec corev1.PodSpec, dropped []string) {
	var replicas []podTemplate
	var secrets []string
	for _, name := range clusters {
		c, _ := t.ClusterByName(name)
		all := podTemplates(built[name])
		replicas = append(replicas, replicaTemplates(t, c, all)...)
		secrets = append(secrets, lists.FlatMap(all, func(p podTemplate) []string { return p.pullSecrets })...)
	}
	for _, name := range lists.SortedUnique(secrets) {
		spec.ImagePullSecrets = append(spec.ImagePullSecrets, corev1.LocalObjectReference{Name: name})
	}
	spec.NodeSelector = map[string]string{}
	for _, p := range replicas {
		spec.Tolerations = appendDistinct(spec.Tolerations, p.Tolerations...)
		maps.Copy(spec.NodeSelector, p.NodeSelector)
	}
	for _, key := range slices.Sorted(maps.Keys(spec.NodeSelector)) {
		differs := func(p podTemplate) bool {
			value, isSet := p.NodeSelector[key]
			return !isSet || value != spec.NodeSelector[key]
		}
		if slices.ContainsFunc(replicas, differs) {
			dropped = append(dropped, key)
			delete(spec.NodeSelector, key)
		}
	}
	spec.Affinity = anyNodeAffinity(replicas)
	return spec, dropped
}

// anyNodeAffinity admits every node that one of the templates admits, in all availability zones. It is nil if that is every node.
func anyNodeAffinity(templates []podTemplate) *corev1.Affinity {
	var terms []corev1.NodeSelectorTerm
	for _, p := range templates {
		if p.Affinity == nil || p.Affinity.NodeAffinity == nil ||
			p.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
			return nil
		}
		for _, term := range p.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
			term.MatchExpressions = lists.Filter(term.MatchExpressions,
				func(r corev1.NodeSelectorRequirement) bool { return r.Key != corev1.LabelTopologyZone })
			if len(term.MatchExpressions)+len(term.MatchFields) == 0 {
				return nil
			}
			terms = appendDistinct(terms, term)
		}
	}
	if len(terms) == 0 {
		return nil
	}
	return &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
		RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: terms},
	}}
}

func appendDistinct[T any](list []T, items ...T) []T {
	for _, item := range items {
		if !slices.ContainsFunc(list, func(other T) bool { return reflect.DeepEqual(other, item) }) {
			list = append(list, item)
		}
	}
	return list
}
