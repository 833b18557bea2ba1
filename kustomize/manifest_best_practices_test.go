package kustomize_test

import (
	"reflect"
	"regexp"
	"slices"
	"testing"
)

// valueAt returns the value at a path, or nil.
func valueAt(v any, keys ...string) any {
	for _, key := range keys {
		m, ok := v.(map[string]any)
		if !ok {
			return nil
		}
		v = m[key]
	}
	return v
}

// firstItemAt returns the value at a path in the first element of a list.
func firstItemAt(v any, keys ...string) any {
	list, ok := v.([]any)
	if !ok || len(list) == 0 {
		return nil
	}
	return valueAt(list[0], keys...)
}

func mustFindObject(t testing.TB, objects []map[string]any, kind, name string) map[string]any {
	t.Helper()
	for _, o := range objects {
		if o["kind"] == kind && valueAt(o, "metadata", "name") == name {
			return o
		}
	}
	t.Fatalf("no %s %s among the built objects", kind, name)
	return nil
}

func toStringSlice(v any) []string {
	list, _ := v.([]any)
	var out []string
	for _, e := range list {
		s, _ := e.(string)
		out = append(out, s)
	}
	return out
}

func assertEqual(t *testing.T, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s is %v, want %v", what, got, want)
	}
}

// builtWorkload holds one cluster's built objects and the parts that the assertions inspect.
type builtWorkload struct {
	objects                  []map[string]any
	sts, pod, container, pvc any
}

// The numbered pitfalls are from "The Highs and Lows of Stateful Containers" (Alex Robinson, QCon 2018).
func TestBuiltinManifestsAvoidKnownPitfalls(t *testing.T) {
	pitfalls := []struct {
		name  string
		check func(*testing.T, builtWorkload)
	}{
		{"1 data in the container's file system", assertDataOnRetainedPVC},
		{"2 the default StorageClass", assertExplicitStorageClass},
		{"3 two replicas on one node", assertNodeAntiAffinity},
		{"3 two replicas in one zone", assertZoneSpread},
		{"4 only the first pod comes back", assertStartupCannotDeadlock},
		{"5 no requests and limits", assertRequestsEqualLimits},
		{"6 no PodDisruptionBudget", assertPodDisruptionBudget},
		{"7 addresses instead of names", assertUsesDNSNamesNotIPs},
		{"12 a rolling upgrade of one cluster by itself", assertNoRollingUpdatePartition},
		{"13 replicas are final", assertFinalReplicaCount},
		{"a drain cut short", assertGracePeriodCoversDrain},
		{"labels on an immutable field", assertPVCTemplateHasNoLabels},
		{"settings from Services", assertServiceLinksDisabled},
		{"a shell that swallows signals", assertNoShellEntrypoint},
	}
	for _, name := range []string{"use1", "usw1", "euw1"} {
		objects := renderAndBuild(t, mustParseTopology(t, "three"), name)
		sts := mustFindObject(t, objects, "StatefulSet", "bank")
		pod := valueAt(sts, "spec", "template", "spec")
		workload := builtWorkload{
			objects: objects, sts: sts, pod: pod,
			container: valueAt(pod, "containers").([]any)[0], pvc: valueAt(sts, "spec", "volumeClaimTemplates").([]any)[0],
		}
		for _, p := range pitfalls {
			t.Run(name+"/"+p.name, func(t *testing.T) { p.check(t, workload) })
		}
	}
}

func assertDataOnRetainedPVC(t *testing.T, workload builtWorkload) {
	assertEqual(t, "mounted volume", firstItemAt(valueAt(workload.container, "volumeMounts"), "name"), valueAt(workload.pvc, "metadata",
		"name"))
	store := "--store=path=" + firstItemAt(valueAt(workload.container, "volumeMounts"), "mountPath").(string)
	if !slices.Contains(toStringSlice(valueAt(workload.container, "command")), store) {
		t.Errorf("the database is not started with %s", store)
	}
	assertEqual(t, "retention", valueAt(workload.sts, "spec", "persistentVolumeClaimRetentionPolicy"),
		map[string]any{"whenDeleted": "Retain", "whenScaled": "Retain"})
}

func assertExplicitStorageClass(t *testing.T, workload builtWorkload) {
	assertEqual(t, "class", valueAt(workload.pvc, "spec", "storageClassName"), "fast-ssd")
	assertEqual(t, "size", valueAt(workload.pvc, "spec", "resources", "requests", "storage"), "100Gi")
}

func assertNodeAntiAffinity(t *testing.T, workload builtWorkload) {
	labels := valueAt(workload.sts, "spec", "selector", "matchLabels")
	term := valueAt(workload.pod, "affinity", "podAntiAffinity", "requiredDuringSchedulingIgnoredDuringExecution")
	assertEqual(t, "anti-affinity", firstItemAt(term, "topologyKey"), "kubernetes.io/hostname")
	assertEqual(t, "anti-affinity selector", firstItemAt(term, "labelSelector", "matchLabels"), labels)
	for k, v := range labels.(map[string]any) {
		assertEqual(t, "pod label "+k, valueAt(workload.sts, "spec", "template", "metadata", "labels", k), v)
	}
}

func assertZoneSpread(t *testing.T, workload builtWorkload) {
	spread := valueAt(workload.pod, "topologySpreadConstraints")
	assertEqual(t, "spread", firstItemAt(spread, "topologyKey"), "topology.kubernetes.io/zone")
	assertEqual(t, "skew", firstItemAt(spread, "maxSkew"), int64(1))
	assertEqual(t, "whenUnsatisfiable", firstItemAt(spread, "whenUnsatisfiable"), "DoNotSchedule")
	assertEqual(t, "spread pods", firstItemAt(spread, "labelSelector", "matchLabels"), valueAt(workload.sts, "spec", "selector",
		"matchLabels"))
}

func assertStartupCannotDeadlock(t *testing.T, workload builtWorkload) {
	assertEqual(t, "pod management", valueAt(workload.sts, "spec", "podManagementPolicy"), "Parallel")
	assertEqual(t, "readiness", valueAt(workload.container, "readinessProbe", "httpGet", "path"), "/health?ready=1")
	assertEqual(t, "liveness", valueAt(workload.container, "livenessProbe"), nil)
	assertEqual(t, "startup", valueAt(workload.container, "startupProbe"), nil)
	service := mustFindObject(t, workload.objects, "Service", valueAt(workload.sts, "spec", "serviceName").(string))
	assertEqual(t, "publishNotReadyAddresses", valueAt(service, "spec", "publishNotReadyAddresses"), true)
	assertEqual(t, "clusterIP", valueAt(service, "spec", "clusterIP"), "None")
	assertEqual(t, "selector", valueAt(service, "spec", "selector"), valueAt(workload.sts, "spec", "selector", "matchLabels"))
}

func assertRequestsEqualLimits(t *testing.T, workload builtWorkload) {
	granted := map[string]any{"cpu": "4", "memory": "16Gi"}
	assertEqual(t, "resources", valueAt(workload.container, "resources"), map[string]any{"requests": granted, "limits": granted})
}

func assertPodDisruptionBudget(t *testing.T, workload builtWorkload) {
	budget := mustFindObject(t, workload.objects, "PodDisruptionBudget", "bank")
	assertEqual(t, "maxUnavailable", valueAt(budget, "spec", "maxUnavailable"), int64(1))
	assertEqual(t, "PodDisruptionBudget selector", valueAt(budget, "spec", "selector"), valueAt(workload.sts, "spec", "selector"))
}

func assertUsesDNSNamesNotIPs(t *testing.T, workload builtWorkload) {
	address := regexp.MustCompile(`\d+\.\d+\.\d+\.\d+`)
	args := toStringSlice(valueAt(workload.container, "args"))
	for _, arg := range slices.Concat(toStringSlice(valueAt(workload.container, "command")), args) {
		if address.MatchString(arg) {
			t.Errorf("%s has an address", arg)
		}
	}
	advertised := regexp.MustCompile(`^--advertise-host=\$\(POD_NAME\)\.(use1|usw1|euw1)\.bank\.db\.example\.com$`)
	locality := regexp.MustCompile(`^--locality=region=(us-east1|us-west1|europe-west1),zone=\$\(ZONE\)$`)
	if len(args) != 2 || !advertised.MatchString(args[0]) || !locality.MatchString(args[1]) {
		t.Errorf("args are %q", args)
	}
}

func assertNoRollingUpdatePartition(t *testing.T, workload builtWorkload) {
	assertEqual(t, "updateStrategy", valueAt(workload.sts, "spec", "updateStrategy"), map[string]any{"type": "RollingUpdate"})
}

func assertFinalReplicaCount(t *testing.T, workload builtWorkload) {
	assertEqual(t, "replicas", valueAt(workload.sts, "spec", "replicas"), int64(3))
}

func assertGracePeriodCoversDrain(t *testing.T, workload builtWorkload) {
	assertEqual(t, "grace period", valueAt(workload.pod, "terminationGracePeriodSeconds"), int64(300))
}

func assertPVCTemplateHasNoLabels(t *testing.T, workload builtWorkload) {
	assertEqual(t, "PVC metadata", valueAt(workload.pvc, "metadata"), map[string]any{"name": "datadir"})
}

func assertServiceLinksDisabled(t *testing.T, workload builtWorkload) {
	assertEqual(t, "enableServiceLinks", valueAt(workload.pod, "enableServiceLinks"), false)
}

func assertNoShellEntrypoint(t *testing.T, workload builtWorkload) {
	assertEqual(t, "first word of the command", valueAt(workload.container, "command").([]any)[0], "/cockroach/cockroach")
}
