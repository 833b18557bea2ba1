package kustomize_test

import (
	"slices"
	"testing"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func TestCheckPitfallsWarnsAboutUserBase(t *testing.T) {
	t.Parallel()
	const noDataVolume, shared = load.CodeNoDataVolume, load.CodeSharedNodes
	const antiAffinity = `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
		{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}]}}`
	const mounted = `containers: [{name: db, volumeMounts: [{name: data, mountPath: /data}]}]`
	const pvcs = `, volumeClaimTemplates: [{metadata: {name: data}}]`
	for name, test := range map[string]struct {
		pod, rest string // fields of the pod spec and of the StatefulSet spec
		replicas  int
		want      []string
	}{
		"good":               {mounted + ", " + antiAffinity, pvcs, 3, nil},
		"no pitfall avoided": {`containers: [{name: db}]`, "", 3, []string{noDataVolume, shared}},
		"one replica":        {mounted, pvcs, 1, nil},
		"none here":          {`containers: [{name: db}]`, "", 0, nil},
		"an unmounted PVC":   {`containers: [{name: db}], ` + antiAffinity, pvcs, 3, []string{noDataVolume}},
		"an emptyDir volume": {mounted + `, volumes: [{name: data, emptyDir: {}}], ` + antiAffinity, "", 3, []string{noDataVolume}},
		"an ephemeral PVC":   {mounted + `, volumes: [{name: data, ephemeral: {}}], ` + antiAffinity, "", 3, []string{noDataVolume}},
		"a hostPath volume":  {mounted + `, volumes: [{name: data, hostPath: {path: /x}}], ` + antiAffinity, "", 3, nil},
		"a raw disk": {
			`containers: [{name: db, volumeDevices: [{name: data, devicePath: /dev/x}]}], ` + antiAffinity, pvcs, 3, nil,
		},
		"preferred anti-affinity": {
			mounted + `, affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1,
			podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}}]}}`, pvcs, 3,
			[]string{shared},
		},
		"anti-affinity to other pods": {mounted + `, affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
			{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}`, pvcs, 3, []string{shared}},
		"spread": {mounted + `, topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname,
			whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: db}}}]`, pvcs, 3, nil},
		"spread over zones": {mounted + `, topologySpreadConstraints: [{maxSkew: 1, topologyKey: topology.kubernetes.io/zone,
			whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: db}}}]`, pvcs, 3, []string{shared}},
		"a hostPort": {
			`containers: [{name: db, ports: [{containerPort: 1, hostPort: 1}], volumeMounts: [{name: data, mountPath: /data}]}]`,
			pvcs, 3, nil,
		},
	} {
		var sts map[string]any
		text := "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {template: {metadata: {labels: {app: db}}, spec: {" +
			test.pod + "}}" + test.rest + "}}"
		if err := yaml.Unmarshal([]byte(text), &sts); err != nil {
			t.Fatalf("%s: %v\n%s", name, err, text)
		}
		top := genericTopology()
		top.Spec.Regions[0].Clusters = []regions.Cluster{
			{Name: "c", Pools: map[string]int{"db": test.replicas}}, {Name: "d", Pools: map[string]int{"db": test.replicas}},
		}
		objects := map[string][]map[string]any{"c": {sts}, "d": {sts}}
		var got []string
		for _, p := range kustomize.CheckPitfalls(top, objects) {
			got = append(got, p.Code)
			if p.Severity != regions.SeverityWarning || p.Hint == "" || p.Path != "spec.base" {
				t.Errorf("%s: %+v", name, p)
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
		if top.Spec.Base = ""; len(kustomize.CheckPitfalls(top, objects)) > 0 {
			t.Errorf("%s: warning for a profile's built-in manifests", name)
		}
	}
}
