package profiletest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// The codes of the refusals.
const (
	codeProductionName    = "production-name"
	codeProductionSecret  = "production-secret"
	codeExternalConfigMap = "external-configmap"
	codeHostAccess        = "host-access"
	codeExternalVolume    = "external-volume"
	codeExistingVolume    = "existing-volume"
)

// storageClassAnnotation is the deprecated form of storageClassName.
const storageClassAnnotation = "volume.beta.kubernetes.io/storage-class"

type object = map[string]any

// isolation holds the scratch deployment's objects, after everything that could affect production was removed or refused.
type isolation struct {
	spec scratchSpec

	objects        []object
	notes          []string
	refusals       []planner.Refusal
	storageClasses []string // of all PVCs; "" is the default class
}

// isolate edits the built objects in place.
func isolate(spec scratchSpec, built []object) *isolation {
	i := &isolation{spec: spec}
	for _, o := range built {
		if i.isAllowed(o) {
			i.objects = append(i.objects, o)
		} else {
			i.notes = append(i.notes, describeObject(o)+" is not part of the test")
		}
	}
	for _, o := range i.objects {
		i.confine(o)
	}
	i.checkReferences()
	i.checkProductionNames()
	if !spec.options.AllowEgress {
		i.objects = append(i.objects, egressPolicy(spec.name))
	}
	return i
}

func (i *isolation) refuse(code, hint, format string, args ...any) {
	refusal := planner.Refusal{Code: code, Message: texts.SafeLine(fmt.Sprintf(format, args...)), Hint: texts.SafeLine(hint)}
	if !slices.Contains(i.refusals, refusal) {
		i.refusals = append(i.refusals, refusal)
	}
}

// isAllowed accepts the namespaced kinds that a database needs to run. Any other object may act outside the namespace: a CronJob may write
// to a backup bucket, and a custom resource may publish a DNS record or request a certificate.
func (i *isolation) isAllowed(o object) bool {
	ref := planner.RefOf(o)
	switch group, _, _ := strings.Cut(ref.APIVersion, "/"); group + "/" + ref.Kind {
	case "v1/Namespace":
		return ref.Name == i.spec.name
	case "apps/Deployment", "networking.k8s.io/NetworkPolicy":
		return i.isDNSServer(o)
	case "rbac.authorization.k8s.io/RoleBinding":
		return child(o, "roleRef")["kind"] == "Role"
	case "v1/Secret":
		return o["type"] != "kubernetes.io/service-account-token"
	case "apps/StatefulSet", "batch/Job", "policy/PodDisruptionBudget", "rbac.authorization.k8s.io/Role", "v1/Service", "v1/ConfigMap",
		"v1/ServiceAccount", "v1/PersistentVolumeClaim":
		return true
	}
	return false
}

func (i *isolation) isDNSServer(o object) bool {
	return planner.RefOf(o).Name == regions.DNSServerName(i.spec.name)
}

// confine moves an object into the scratch namespace, and removes the fields that have an effect elsewhere.
func (i *isolation) confine(o object) {
	metadata, spec := child(o, "metadata"), child(o, "spec")
	// Annotations drive controllers such as external-dns, Secret replicators and cloud identity webhooks.
	deleteFields(metadata, "finalizers", "ownerReferences")
	for _, annotations := range []object{child(metadata, "annotations"), child(spec, "template", "metadata", "annotations")} {
		maps.DeleteFunc(annotations, func(key string, _ any) bool {
			return !strings.HasPrefix(key, "quorate.dev/") && key != storageClassAnnotation
		})
	}
	metadata["namespace"] = i.spec.name
	switch o["kind"] {
	case "Namespace":
		deleteFields(o, "spec")
		deleteFields(metadata, "namespace")
		maps.DeleteFunc(child(metadata, "labels"), func(key string, _ any) bool {
			return !strings.HasPrefix(key, "app.kubernetes.io/") && !strings.HasPrefix(key, "pod-security.kubernetes.io/")
		})
	case "Deployment":
		spec["replicas"] = int64(1) // the DNS server
	case "Service":
		i.confineService(o)
	case "PersistentVolumeClaim":
		i.confinePVC(o)
	case "StatefulSet":
		deleteFields(spec, "persistentVolumeClaimRetentionPolicy") // a stopped replica must keep its volume
		for _, template := range children(spec, "volumeClaimTemplates") {
			i.confinePVC(template)
		}
	}
	if pod := child(spec, "template", "spec"); pod != nil {
		i.confinePod(o, pod)
	}
}

func (i *isolation) confineService(o object) {
	spec := child(o, "spec")
	if spec["type"] == "ExternalName" {
		i.refuse(codeProductionName, "remove the Service in a copy of the topology", "%s is an alias of %v", describeObject(o),
			spec["externalName"])
	}
	deleteFields(spec, "type", "externalIPs", "externalTrafficPolicy", "healthCheckNodePort", "allocateLoadBalancerNodePorts",
		"loadBalancerIP", "loadBalancerClass", "loadBalancerSourceRanges")
	for _, port := range children(spec, "ports") {
		deleteFields(port, "nodePort")
	}
	if spec["clusterIP"] != "None" && !i.isDNSServer(o) {
		deleteFields(spec, "clusterIP", "clusterIPs")
	}
}

// confinePVC makes a PVC or its template request a small, new and empty volume.
func (i *isolation) confinePVC(claim object) {
	spec, metadata := child(claim, "spec"), child(claim, "metadata")
	if spec == nil {
		return // the API server rejects it
	}
	class, _ := spec["storageClassName"].(string)
	legacy, _ := child(metadata, "annotations")[storageClassAnnotation].(string)
	if class = cmp.Or(i.spec.options.StorageClass, legacy, class); class != "" {
		spec["storageClassName"] = class
	}
	i.storageClasses = append(i.storageClasses, class)
	deleteFields(metadata, "annotations", "finalizers") // some provisioners take the volume's path from an annotation
	deleteFields(spec, "volumeName", "selector", "dataSource", "dataSourceRef")
	spec["resources"] = object{"requests": object{"storage": i.spec.options.VolumeSize}}
}

// confinePod lets all replicas share a node, without displacing other pods, and refuses access to the node or to existing storage.
func (i *isolation) confinePod(owner, pod object) {
	deleteFields(pod, "priorityClassName", "priority", "preemptionPolicy", "topologySpreadConstraints")
	deleteFields(child(pod, "affinity"), "podAffinity", "podAntiAffinity")
	if account, _ := pod["serviceAccountName"].(string); !i.defines("ServiceAccount", account) {
		deleteFields(pod, "serviceAccountName", "serviceAccount")
	}
	const hint = "remove that setting with a patch in a copy of the topology, and test the copy"
	for _, field := range []string{"hostNetwork", "hostPID", "hostIPC"} {
		if pod[field] == true {
			i.refuse(codeHostAccess, hint, "%s sets %s", describeObject(owner), field)
		}
	}
	if len(children(pod, "hostAliases")) > 0 {
		i.refuse(codeProductionName, hint, "%s sets hostAliases, which may point to production", describeObject(owner))
	}
	for _, container := range slices.Concat(children(pod, "initContainers"), children(pod, "containers")) {
		if child(container, "securityContext")["privileged"] == true {
			i.refuse(codeHostAccess, hint, "%s has the privileged container %v", describeObject(owner), container["name"])
		}
		for _, port := range children(container, "ports") {
			deleteFields(port, "hostPort", "hostIP")
		}
		capRequests(child(container, "resources"))
	}
	for _, volume := range children(pod, "volumes") {
		i.confineVolume(owner, volume)
	}
}

func (i *isolation) confineVolume(owner, volume object) {
	for source := range volume {
		switch source {
		case "name", "configMap", "secret", "projected", "downwardAPI", "emptyDir", "image", "persistentVolumeClaim":
		case "ephemeral":
			i.confinePVC(child(volume, source, "volumeClaimTemplate"))
		default:
			i.refuse(codeExternalVolume, "replace the volume by an emptyDir with a patch in a copy of the topology, and test the copy",
				"%s has the %s volume %v, which production may also use", describeObject(owner), source, volume["name"])
		}
	}
}

// capRequests keeps the limits, from which databases size their caches. The test then fits beside production, and is evicted first.
func capRequests(resources object) {
	for name, maximum := range map[string]string{"cpu": "100m", "memory": "512Mi"} {
		requested := cmp.Or(child(resources, "requests")[name], child(resources, "limits")[name]) // a request defaults to the limit
		if quantity, err := resource.ParseQuantity(fmt.Sprint(requested)); err != nil || quantity.Cmp(resource.MustParse(maximum)) <= 0 {
			continue
		}
		if child(resources, "requests") == nil {
			resources["requests"] = object{}
		}
		child(resources, "requests")[name] = maximum
	}
}

// egressPolicy confines all pods to the namespace. The DNS server's own NetworkPolicy also allows it to reach the API server and the
// cluster DNS.
func egressPolicy(name string) object {
	return object{
		"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
		"metadata": object{"name": name + "-egress", "namespace": name},
		"spec": object{
			"podSelector": object{}, "policyTypes": []any{"Egress"},
			"egress": []any{object{"to": []any{object{"podSelector": object{}}}}},
		},
	}
}

func (i *isolation) defines(kind, name string) bool {
	return slices.ContainsFunc(i.objects, func(o object) bool { return o["kind"] == kind && planner.RefOf(o).Name == name })
}

func describeObject(o object) string {
	ref := planner.RefOf(o)
	return texts.SafeLine(ref.Kind + " " + ref.Name)
}

// child returns the object at a path, or nil.
func child(o object, path ...string) object {
	for _, key := range path {
		o, _ = o[key].(object)
	}
	return o
}

// children returns the objects in a list field.
func children(o object, field string) []object {
	var out []object
	list, _ := o[field].([]any)
	for _, item := range list {
		if element, ok := item.(object); ok {
			out = append(out, element)
		}
	}
	return out
}

func deleteFields(o object, fields ...string) {
	for _, field := range fields {
		delete(o, field)
	}
}

// walk calls visit for every field in a value, in a fixed order. The elements of a list are visited with the list's field name.
func walk(field string, value any, visit func(field string, value any)) {
	visit(field, value)
	switch v := value.(type) {
	case object:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			walk(key, v[key], visit)
		}
	case []any:
		for _, item := range v {
			walk(field, item, visit)
		}
	}
}
