package adopt

import (
	"testing"

	"gotest.tools/v3/assert"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/regions"
)

func TestExportOmitsPlatformFields(t *testing.T) {
	t.Parallel()
	for live, want := range map[string]string{
		`{kind: StatefulSet, metadata: {name: db, annotations: {autopilot.gke.io/warden-version: "34", team: a}}}`: `
{kind: StatefulSet, metadata: {name: db, annotations: {team: a}}}`,
		`{kind: Service, metadata: {name: db, annotations: {cloud.google.com/neg: '{"ingress":true}', cloud.google.com/neg-status: x,
  service.kubernetes.io/firewall-rule-for-hc: x}}}`: `{kind: Service, metadata: {name: db}}`,
		`{kind: Service, metadata: {name: db, annotations: {cloud.google.com/neg: own, service.kubernetes.io/topology-mode: Auto}}}`: `
{kind: Service, metadata: {name: db, annotations: {cloud.google.com/neg: own, service.kubernetes.io/topology-mode: Auto}}}`,
		`{kind: ServiceAccount, metadata: {name: db, annotations: {openshift.io/internal-registry-pull-secret-ref: db-dockercfg-x}},
  imagePullSecrets: [{name: db-dockercfg-x}]}`: `{kind: ServiceAccount, metadata: {name: db}}`,
		`{kind: ServiceAccount, metadata: {name: db}, imagePullSecrets: [{name: own}, {name: db-dockercfg-x}]}`: `
{kind: ServiceAccount, metadata: {name: db}, imagePullSecrets: [{name: own}]}`,
	} {
		var before, after map[string]any
		assert.NilError(t, yaml.Unmarshal([]byte(live), &before))
		assert.NilError(t, yaml.Unmarshal([]byte(want), &after))
		assert.DeepEqual(t, exportManifest(before), after)
	}
}

func TestExportIsTheSameAfterAdoption(t *testing.T) {
	t.Parallel()
	export := func(annotations map[string]any) map[string]any {
		return exportManifest(map[string]any{"kind": "StatefulSet", "metadata": map[string]any{"name": "db", "annotations": annotations}})
	}
	assert.DeepEqual(t, export(nil),
		export(map[string]any{regions.ArgoCDSyncOptions: "Delete=false,Prune=false", regions.FluxPrune: "disabled"}))
	own := export(map[string]any{regions.ArgoCDSyncOptions: "Replace=true,Delete=false,Prune=false", regions.FluxPrune: "enabled"})
	assert.DeepEqual(t, nestedMap(own, "metadata", "annotations"),
		map[string]any{regions.ArgoCDSyncOptions: "Replace=true", regions.FluxPrune: "enabled"})
}
