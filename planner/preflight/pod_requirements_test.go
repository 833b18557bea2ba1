package preflight

import (
	"slices"
	"testing"

	"sigs.k8s.io/yaml"
)

const statefulSetYAML = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  template:
    spec:
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [z]}]}]
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname}]
      initContainers:
      - {name: first, resources: {requests: {memory: 3Gi}}}
      - {name: sidecar, restartPolicy: Always, resources: {requests: {cpu: 100m}}}
      containers:
      - {name: db, resources: {requests: {cpu: "1", memory: 1Gi}, limits: {memory: 2Gi}}}
      - {name: aside, resources: {limits: {cpu: 500m}}}
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {storageClassName: fast, resources: {requests: {storage: 1Gi}}}}
`

// Requests are computed as the scheduler and ResourceQuotas compute them.
func TestPoolRequirements(t *testing.T) {
	t.Parallel()
	var object map[string]any
	if err := yaml.Unmarshal([]byte(statefulSetYAML), &object); err != nil {
		t.Fatal(err)
	}
	got, err := PoolRequirements([]map[string]any{object}, "db", 3)
	if err != nil {
		t.Fatal(err)
	}
	if got.CPU != 1600 || got.Memory != 3<<30 || got.Limits != (ComputeResources{500, 2 << 30}) || got.Replicas != 3 ||
		!got.OnePerNode || !slices.Equal(got.Zones, []string{"z"}) || !slices.Equal(got.PVCTemplates,
		[]PVCTemplate{{"data", "fast", 1 << 30}}) {
		t.Errorf("requested %+v", got)
	}
	if nothing, err := PoolRequirements([]map[string]any{object}, "other", 3); err != nil || nothing.CPU != 0 {
		t.Errorf("a pool without a StatefulSet requests %+v, %v", nothing, err)
	}
	object["spec"] = "x"
	if _, err := PoolRequirements([]map[string]any{object}, "db", 3); err == nil {
		t.Error("a malformed StatefulSet was accepted")
	}
}
