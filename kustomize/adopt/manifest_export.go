package adopt

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// bookkeepingAnnotations returns the annotations that become stale once another manager writes the object.
func bookkeepingAnnotations() []string {
	return []string{"kubectl.kubernetes.io/last-applied-configuration", "control-plane.alpha.kubernetes.io/leader", regions.EpochAnnotation}
}

// isPlatformAnnotation reports whether a provider's controller or admission writes the annotation. If a manifest had it, the provider's
// next write would conflict with quorate.
func isPlatformAnnotation(key string, value any) bool {
	return slices.ContainsFunc([]string{
		"autopilot.gke.io/resource-adjustment", "autopilot.gke.io/warden-version", "cloud.google.com/neg-status",
		// The names of a GKE load balancer's resources. Each has variants, such as -ipv6.
		"service.kubernetes.io/backend-service", "service.kubernetes.io/firewall-rule", "service.kubernetes.io/healthcheck",
		"service.kubernetes.io/tcp-forwarding-rule", "service.kubernetes.io/udp-forwarding-rule",
		"openshift.io/internal-registry-pull-secret-ref",
	}, func(prefix string) bool { return strings.HasPrefix(key, prefix) }) ||
		key == "cloud.google.com/neg" && value == `{"ingress":true}` // GKE's default
}

// exportManifest converts a live object to a manifest. It removes server-populated fields, defaults (k8s.io/kubernetes,
// pkg/apis/{core,apps}/v1/defaults.go), bookkeeping annotations, the platform's own fields, and the replicas and partition that quorate
// manages. Omitting a default is safe, because server-side apply leaves omitted fields alone.
func exportManifest(live map[string]any) map[string]any {
	o, _ := deepCopyJSON(live).(map[string]any)
	delete(o, "status")
	metadata := map[string]any{"name": objectName(o)}
	for _, key := range []string{"labels", "annotations"} {
		m := nestedMap(o, "metadata", key)
		for _, k := range bookkeepingAnnotations() {
			delete(m, k)
		}
		maps.DeleteFunc(m, isPlatformAnnotation)
		if nestedString(o, "kind") == "StatefulSet" {
			dropDeletionProtection(m)
		}
		if len(m) > 0 {
			metadata[key] = m
		}
	}
	o["metadata"] = metadata
	switch nestedString(o, "kind") {
	case "StatefulSet":
		trimStatefulSet(nestedMap(o, "spec"))
	case "Service":
		trimService(nestedMap(o, "spec"))
	case "ServiceAccount":
		delete(o, "secrets") // token Secrets generated before Kubernetes 1.24
		dropGeneratedPullSecrets(o)
	}
	return o
}

// dropDeletionProtection removes what rendering adds, so that adopting a second time writes the same files.
func dropDeletionProtection(annotations map[string]any) {
	for key, rendered := range regions.DeletionProtection() {
		value, _ := annotations[key].(string)
		own := slices.DeleteFunc(strings.Split(value, ","), func(option string) bool {
			return option == "" || slices.Contains(strings.Split(rendered, ","), option)
		})
		delete(annotations, key)
		if len(own) > 0 {
			annotations[key] = strings.Join(own, ",")
		}
	}
}

// dropGeneratedPullSecrets removes the Secrets that OpenShift generates for its internal registry.
func dropGeneratedPullSecrets(account map[string]any) {
	var kept []any
	for _, secret := range nestedObjects(account, "imagePullSecrets") {
		if !strings.HasPrefix(nestedString(secret, "name"), objectName(account)+"-dockercfg-") {
			kept = append(kept, secret)
		}
	}
	if account["imagePullSecrets"] = kept; len(kept) == 0 {
		delete(account, "imagePullSecrets")
	}
}

// dropDefault removes a field if it has its default value.
func dropDefault(object map[string]any, key string, value any) {
	have, ok := object[key]
	switch n := have.(type) {
	case int:
		have = int64(n)
	case float64:
		if n == float64(int64(n)) {
			have = int64(n)
		}
	default: // not a number
	}
	if ok && reflect.DeepEqual(have, value) {
		delete(object, key)
	}
}

func trimStatefulSet(spec map[string]any) {
	delete(spec, "replicas")
	dropDefault(spec, "podManagementPolicy", "OrderedReady")
	dropDefault(spec, "revisionHistoryLimit", int64(10))
	dropDefault(spec, "persistentVolumeClaimRetentionPolicy", map[string]any{"whenDeleted": "Retain", "whenScaled": "Retain"})
	delete(nestedMap(spec, "updateStrategy", "rollingUpdate"), "partition")
	dropDefault(nestedMap(spec, "updateStrategy", "rollingUpdate"), "maxUnavailable", int64(1))
	dropDefault(nestedMap(spec, "updateStrategy"), "rollingUpdate", map[string]any{})
	dropDefault(spec, "updateStrategy", map[string]any{"type": "RollingUpdate"})
	for _, pvc := range nestedObjects(spec, "volumeClaimTemplates") {
		delete(pvc, "status")
		delete(pvc, "apiVersion")
		delete(pvc, "kind")
		dropDefault(nestedMap(pvc, "metadata"), "creationTimestamp", nil)
		dropDefault(nestedMap(pvc, "spec"), "volumeMode", "Filesystem")
	}
	trimPodTemplate(nestedMap(spec, "template"))
}

func trimPodTemplate(template map[string]any) {
	dropDefault(nestedMap(template, "metadata"), "creationTimestamp", nil)
	spec := nestedMap(template, "spec")
	dropDefault(spec, "restartPolicy", "Always")
	dropDefault(spec, "dnsPolicy", "ClusterFirst")
	dropDefault(spec, "schedulerName", "default-scheduler")
	dropDefault(spec, "securityContext", map[string]any{})
	dropDefault(spec, "terminationGracePeriodSeconds", int64(30))
	delete(spec, "serviceAccount") // deprecated alias of serviceAccountName
	for _, v := range nestedObjects(spec, "volumes") {
		for _, source := range []string{"configMap", "secret", "downwardAPI", "projected"} {
			dropDefault(nestedMap(v, source), "defaultMode", int64(420))
		}
		dropDefault(nestedMap(v, "hostPath"), "type", "")
	}
	for _, kind := range []string{"initContainers", "containers"} {
		for _, c := range nestedObjects(spec, kind) {
			trimContainer(c)
		}
	}
}

func trimContainer(c map[string]any) {
	dropDefault(c, "terminationMessagePath", "/dev/termination-log")
	dropDefault(c, "terminationMessagePolicy", "File")
	dropDefault(c, "resources", map[string]any{})
	dropDefault(c, "imagePullPolicy", defaultImagePullPolicy(nestedString(c, "image")))
	for _, e := range nestedObjects(c, "env") {
		dropDefault(nestedMap(e, "valueFrom", "fieldRef"), "apiVersion", "v1")
	}
	for _, p := range nestedObjects(c, "ports") {
		dropDefault(p, "protocol", "TCP")
	}
	for _, name := range []string{"livenessProbe", "readinessProbe", "startupProbe"} {
		probe := nestedMap(c, name)
		dropDefault(probe, "timeoutSeconds", int64(1))
		dropDefault(probe, "periodSeconds", int64(10))
		dropDefault(probe, "successThreshold", int64(1))
		dropDefault(probe, "failureThreshold", int64(3))
		dropDefault(nestedMap(probe, "httpGet"), "scheme", "HTTP")
		dropDefault(nestedMap(probe, "grpc"), "service", "")
	}
	for _, hookName := range []string{"postStart", "preStop"} {
		dropDefault(nestedMap(c, "lifecycle", hookName, "httpGet"), "scheme", "HTTP")
	}
}

// defaultImagePullPolicy returns Always for an untagged or latest image.
func defaultImagePullPolicy(image string) string {
	if parsed := profiles.ParseImage(image); parsed.Digest == "" && cmp.Or(parsed.Tag, "latest") == "latest" {
		return "Always"
	}
	return "IfNotPresent"
}

func trimService(spec map[string]any) {
	if spec["clusterIP"] != "None" {
		delete(spec, "clusterIP") // allocated by the cluster, and preserved by updates
	}
	for _, key := range []string{"clusterIPs", "ipFamilies", "healthCheckNodePort"} {
		delete(spec, key)
	}
	dropDefault(spec, "ipFamilyPolicy", "SingleStack")
	dropDefault(spec, "internalTrafficPolicy", "Cluster")
	dropDefault(spec, "externalTrafficPolicy", "Cluster")
	dropDefault(spec, "allocateLoadBalancerNodePorts", true)
	dropDefault(spec, "sessionAffinity", "None")
	dropDefault(spec, "type", "ClusterIP")
	for _, p := range nestedObjects(spec, "ports") {
		dropDefault(p, "protocol", "TCP")
		dropDefault(p, "targetPort", p["port"])
		delete(p, "nodePort")
	}
}
