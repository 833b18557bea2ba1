package manifest

import (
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
