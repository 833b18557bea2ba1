package adopt

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
)

// ClassRef names a cluster-scoped class that pods or PVCs reference: a PriorityClass, RuntimeClass or VolumeAttributesClass.
type ClassRef struct{ Kind, Name string }

const podSpecPath = "/spec/template/spec"

// classKindsByPodField maps the fields of a pod spec that reference a class to the kind of that class.
func classKindsByPodField() [][2]string {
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
		for _, sts := range filterByKind(c.Objects, "StatefulSet") {
			for _, class := range classKindsByPodField() {
				add(class[1], nestedString(sts, "spec", "template", "spec", class[0]))
			}
			for _, pvc := range pvcTemplatesOf(sts) {
				add("VolumeAttributesClass", nestedString(pvc.spec, "volumeAttributesClassName"))
			}
		}
	}
	return out
}

// sharedBaseObjects returns the objects of a kind as the new clusters get them: with the fields that all source clusters share.
func (w *regionExpansion) sharedBaseObjects(kind string) []map[string]any {
	var out []map[string]any
	for _, first := range filterByKind(w.clusters[0].objects, kind) {
		var versions []any
		for _, c := range w.clusters[:w.sourceCount] {
			if object := findObject(c.objects, kind, objectName(first)); object != nil {
				versions = append(versions, object)
			}
		}
		if len(versions) == w.sourceCount {
			shared, _ := factorCommonValue(versions, "")
			out = append(out, nestedMap(shared))
		}
	}
	return out
}

// formatJSONPatchOp formats one JSON patch operation as a YAML flow mapping. A nil value is omitted.
func formatJSONPatchOp(op, path string, value any) string {
	switch v := value.(type) {
	case nil:
		return fmt.Sprintf("{op: %s, path: %s}", op, path)
	case string:
		return fmt.Sprintf("{op: %s, path: %s, value: %s}", op, path, formatYAMLScalar(v))
	}
	return fmt.Sprintf("{op: %s, path: %s, value: %v}", op, path, value)
}

// addPatch adds a JSON patch of a base object to this cluster's entry in the topology.
func (f *clusterInventory) addPatch(reason string, object map[string]any, ops ...string) {
	target := fmt.Sprintf("- target: {kind: %s, name: %s}", nestedString(object, "kind"),
		formatYAMLScalar(regexp.QuoteMeta(objectName(object))))
	f.patches = append(f.patches, "# "+texts.SafeLine(reason), target, "  patch: |")
	for _, op := range ops {
		f.patches = append(f.patches, "    - "+op)
	}
}

// lacksClass reports whether a new cluster is known to lack a class. If the lookup was not permitted, it adds a note instead.
func (w *regionExpansion) lacksClass(c *clusterInventory, ref ClassRef) bool {
	exists, known := c.HasClass[ref]
	if !known {
		w.addNote("%s: could not check that %s %s exists. The replicas need this %s to start. Create it if it is missing, or remove the "+
			"reference with a patch in %s", c.Name, ref.Kind, texts.SafeValue(ref.Name), ref.Kind, RegionExpansionFile)
	}
	return known && !exists
}

// adaptScheduling removes the scheduling settings with which a new cluster would reject the pods or leave them pending.
func (w *regionExpansion) adaptScheduling(c *clusterInventory, sts map[string]any) {
	spec := nestedMap(sts, "spec", "template", "spec")
	// Admission computes these fields from the class, and rejects a pod that has other values.
	derived := map[string][]string{"priorityClassName": {"priority", "preemptionPolicy"}, "runtimeClassName": {"overhead"}}
	for _, class := range classKindsByPodField() {
		field, ref := class[0], ClassRef{class[1], nestedString(spec, class[0])}
		if ref.Name == "" || !w.lacksClass(c, ref) {
			continue
		}
		c.addPatch(fmt.Sprintf("The cluster has no %s %s.", ref.Kind, ref.Name), sts,
			jsonPatchRemoveOps(podSpecPath, spec, append([]string{field}, derived[field]...))...)
		w.addNote("%s has no %s %s, so %s removes %s in that cluster and the pods get the cluster's default. To keep the setting, create "+
			"the %s and delete the patch that removes %s", c.Name, ref.Kind, texts.SafeValue(ref.Name), RegionExpansionFile, field,
			ref.Kind, field)
	}
	if name := nestedString(spec, "schedulerName"); name != "" {
		c.addPatch("Pods stay pending unless scheduler "+name+" runs in this cluster.", sts,
			formatJSONPatchOp("remove", podSpecPath+"/schedulerName", nil))
		w.addNote("%s removes schedulerName %s in the new clusters, because quorate cannot check that they run this scheduler. If they do "+
			"run it, delete the patches that remove schedulerName", RegionExpansionFile, texts.SafeValue(name))
	}
	if name := nestedString(spec, "nodeName"); name != "" {
		c.addPatch("Node "+name+" belongs to the original cluster.", sts, formatJSONPatchOp("remove", podSpecPath+"/nodeName", nil))
		w.addNote("%s removes nodeName %s in the new clusters: that node belongs to the original cluster", RegionExpansionFile,
			texts.SafeValue(name))
	}
}

// jsonPatchRemoveOps returns a remove operation for each key that exists in the object at path.
func jsonPatchRemoveOps(path string, object map[string]any, keys []string) []string {
	var ops []string
	for _, key := range keys {
		if _, has := object[key]; has {
			ops = append(ops, formatJSONPatchOp("remove", path+"/"+strings.ReplaceAll(key, "/", "~1"), nil))
		}
	}
	return ops
}

// noteEnvironmentDependencies lists the settings that depend on the source cluster's environment. The database may need them, so they are
// copied.
func (w *regionExpansion) noteEnvironmentDependencies(sts map[string]any) {
	template := nestedMap(sts, "spec", "template")
	spec := nestedMap(template, "spec")
	var found []string
	for _, path := range []string{"hostAliases", "dnsConfig.nameservers", "resourceClaims", "schedulingGates"} {
		if nestedField(spec, strings.Split(path, ".")...) != nil {
			found = append(found, path)
		}
	}
	for _, owner := range slices.Concat([]map[string]any{spec}, nestedObjects(spec, "initContainers"), nestedObjects(spec, "containers")) {
		for _, kind := range []string{"seccompProfile", "appArmorProfile"} {
			if name := nestedString(owner, "securityContext", kind, "localhostProfile"); name != "" {
				found = append(found, kind+" "+texts.SafeValue(name))
			}
		}
	}
	portable := []string{
		"name", "emptyDir", "configMap", "secret", "projected", "downwardAPI", "image", "ephemeral", "persistentVolumeClaim",
	}
	for _, volume := range nestedObjects(spec, "volumes") {
		for source := range volume {
			if !slices.Contains(portable, source) {
				found = append(found, source+" volume "+texts.SafeValue(nestedString(volume, "name")))
			}
		}
	}
	found = append(found, describeAnnotations(template, "the pods", "k8s.v1.cni.cncf.io/networks", "cni.projectcalico.org/ipv4pools",
		"cni.projectcalico.org/ipv6pools", "cni.projectcalico.org/ipAddrs")...)
	for _, account := range w.sharedBaseObjects("ServiceAccount") {
		found = append(found, describeAnnotations(account, "ServiceAccount "+objectName(account), "eks.amazonaws.com/role-arn",
			"iam.gke.io/gcp-service-account", "azure.workload.identity/client-id")...)
	}
	for _, binding := range w.sharedBaseObjects("RoleBinding") {
		if nestedString(binding, "roleRef", "kind") == "ClusterRole" {
			found = append(found, "ClusterRole "+texts.SafeValue(nestedString(binding, "roleRef", "name")))
		}
	}
	if slices.Sort(found); len(found) > 0 {
		w.addNote("these settings depend on the original cluster's environment and are copied unchanged: %s. Check that each works in the "+
			"new clusters, or override it with a patch in %s", strings.Join(slices.Compact(found), ", "), RegionExpansionFile)
	}
}

// describeAnnotations describes those of the given annotations that are set.
func describeAnnotations(object map[string]any, owner string, keys ...string) []string {
	var out []string
	for _, key := range keys {
		if nestedString(object, "metadata", "annotations", key) != "" {
			out = append(out, "annotation "+key+" of "+owner)
		}
	}
	return out
}
