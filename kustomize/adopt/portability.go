package adopt

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// ClassRef names a cluster-scoped class that pods or PVCs reference: a PriorityClass, RuntimeClass or VolumeAttributesClass.
type ClassRef struct{ Kind, Name string }

const podSpecPath = "/spec/template/spec"

// podClassKinds maps the fields of a pod spec that reference a class to the kind of that class.
func podClassKinds() [][2]string {
	return [][2]string{{"priorityClassName", "PriorityClass"}, {"runtimeClassName", "RuntimeClass"}}
}

// ReferencedClasses returns the classes that the StatefulSets of these clusters reference, to be looked up for Cluster.HasClass.
func ReferencedClasses(clusters []Cluster) []ClassRef {
	var out []ClassRef
	add := func(kind, name string) {
		if ref := (ClassRef{kind, name}); name != "" && !slices.Contains(out, ref) {
			out = append(out, ref)
		}
	}
	for _, c := range clusters {
		for _, set := range ofKind(c.Objects, "StatefulSet") {
			for _, class := range podClassKinds() {
				add(class[1], text(set, "spec", "template", "spec", class[0]))
			}
			for _, claim := range claimTemplatesOf(set) {
				add("VolumeAttributesClass", text(claim.spec, "volumeAttributesClassName"))
			}
		}
	}
	return out
}

// baseObjects returns the objects of a kind as the new clusters get them: with the fields that all source clusters share.
func (w *way) baseObjects(kind string) []map[string]any {
	var out []map[string]any
	for _, first := range ofKind(w.clusters[0].objects, kind) {
		var versions []any
		for _, c := range w.clusters[:w.old] {
			if object := named(c.objects, kind, nameOf(first)); object != nil {
				versions = append(versions, object)
			}
		}
		if len(versions) == w.old {
			shared, _ := common(versions, "")
			out = append(out, fields(shared))
		}
	}
	return out
}

// jsonOp formats one JSON patch operation as a YAML flow mapping. A nil value is omitted.
func jsonOp(op, path string, value any) string {
	switch v := value.(type) {
	case nil:
		return fmt.Sprintf("{op: %s, path: %s}", op, path)
	case string:
		return fmt.Sprintf("{op: %s, path: %s, value: %s}", op, path, scalar(v))
	}
	return fmt.Sprintf("{op: %s, path: %s, value: %v}", op, path, value)
}

// addPatch adds a JSON patch of a base object to this cluster's entry in the topology.
func (f *collected) addPatch(why string, object map[string]any, ops ...string) {
	target := fmt.Sprintf("- target: {kind: %s, name: %s}", text(object, "kind"), scalar(regexp.QuoteMeta(nameOf(object))))
	f.patches = append(f.patches, "# "+regions.OneLine(why), target, "  patch: |")
	for _, op := range ops {
		f.patches = append(f.patches, "    - "+op)
	}
}

// lacksClass reports whether a new cluster is known to lack a class. If the lookup was not permitted, it adds a note instead.
func (w *way) lacksClass(c *collected, ref ClassRef) bool {
	exists, known := c.HasClass[ref]
	if !known {
		w.note("%s: could not check that %s %s exists. The replicas need this %s to start. Create it if it is missing, or remove the "+
			"reference with a patch in %s", c.Name, ref.Kind, regions.InLine(ref.Name), ref.Kind, SpreadFile)
	}
	return known && !exists
}

// adaptScheduling removes the scheduling settings with which a new cluster would reject the pods or leave them pending.
func (w *way) adaptScheduling(c *collected, set map[string]any) {
	spec := fields(set, "spec", "template", "spec")
	// Admission computes these fields from the class, and rejects a pod that has other values.
	derived := map[string][]string{"priorityClassName": {"priority", "preemptionPolicy"}, "runtimeClassName": {"overhead"}}
	for _, class := range podClassKinds() {
		field, ref := class[0], ClassRef{class[1], text(spec, class[0])}
		if ref.Name == "" || !w.lacksClass(c, ref) {
			continue
		}
		c.addPatch(fmt.Sprintf("The cluster has no %s %s.", ref.Kind, ref.Name), set,
			removeOps(podSpecPath, spec, append([]string{field}, derived[field]...))...)
		w.note("%s has no %s %s, so %s removes %s in that cluster and the pods get the cluster's default. To keep the setting, create "+
			"the %s and delete the patch that removes %s", c.Name, ref.Kind, regions.InLine(ref.Name), SpreadFile, field, ref.Kind, field)
	}
	if name := text(spec, "schedulerName"); name != "" {
		c.addPatch("Pods stay pending unless scheduler "+name+" runs in this cluster.", set,
			jsonOp("remove", podSpecPath+"/schedulerName", nil))
		w.note("%s removes schedulerName %s in the new clusters, because quorate cannot check that they run this scheduler. If they do "+
			"run it, delete the patches that remove schedulerName", SpreadFile, regions.InLine(name))
	}
	if name := text(spec, "nodeName"); name != "" {
		c.addPatch("Node "+name+" belongs to the original cluster.", set, jsonOp("remove", podSpecPath+"/nodeName", nil))
		w.note("%s removes nodeName %s in the new clusters: that node belongs to the original cluster", SpreadFile, regions.InLine(name))
	}
}

// removeOps returns a remove operation for each key that exists in the object at path.
func removeOps(path string, object map[string]any, keys []string) []string {
	var ops []string
	for _, key := range keys {
		if _, has := object[key]; has {
			ops = append(ops, jsonOp("remove", path+"/"+strings.ReplaceAll(key, "/", "~1"), nil))
		}
	}
	return ops
}

// noteDependencies lists the settings that depend on the source cluster's environment. The database may need them, so they are copied.
func (w *way) noteDependencies(set map[string]any) {
	template := fields(set, "spec", "template")
	spec := fields(template, "spec")
	var found []string
	for _, path := range []string{"hostAliases", "dnsConfig.nameservers", "resourceClaims", "schedulingGates"} {
		if at(spec, strings.Split(path, ".")...) != nil {
			found = append(found, path)
		}
	}
	for _, owner := range slices.Concat([]map[string]any{spec}, items(spec, "initContainers"), items(spec, "containers")) {
		for _, kind := range []string{"seccompProfile", "appArmorProfile"} {
			if name := text(owner, "securityContext", kind, "localhostProfile"); name != "" {
				found = append(found, kind+" "+regions.InLine(name))
			}
		}
	}
	portable := []string{
		"name", "emptyDir", "configMap", "secret", "projected", "downwardAPI", "image", "ephemeral", "persistentVolumeClaim",
	}
	for _, volume := range items(spec, "volumes") {
		for source := range volume {
			if !slices.Contains(portable, source) {
				found = append(found, source+" volume "+regions.InLine(text(volume, "name")))
			}
		}
	}
	found = append(found, annotationsOf(template, "the pods", "k8s.v1.cni.cncf.io/networks", "cni.projectcalico.org/ipv4pools",
		"cni.projectcalico.org/ipv6pools", "cni.projectcalico.org/ipAddrs")...)
	for _, account := range w.baseObjects("ServiceAccount") {
		found = append(found, annotationsOf(account, "ServiceAccount "+nameOf(account), "eks.amazonaws.com/role-arn",
			"iam.gke.io/gcp-service-account", "azure.workload.identity/client-id")...)
	}
	for _, binding := range w.baseObjects("RoleBinding") {
		if text(binding, "roleRef", "kind") == "ClusterRole" {
			found = append(found, "ClusterRole "+regions.InLine(text(binding, "roleRef", "name")))
		}
	}
	if slices.Sort(found); len(found) > 0 {
		w.note("these settings depend on the original cluster's environment and are copied unchanged: %s. Check that each works in the "+
			"new clusters, or override it with a patch in %s", strings.Join(slices.Compact(found), ", "), SpreadFile)
	}
}

// annotationsOf describes those of the given annotations that are set.
func annotationsOf(object map[string]any, owner string, keys ...string) []string {
	var out []string
	for _, key := range keys {
		if text(object, "metadata", "annotations", key) != "" {
			out = append(out, "annotation "+key+" of "+owner)
		}
	}
	return out
}
