package planner_test

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// certManagerInput has one live Certificate in each cluster for which a kind is given.
func certManagerInput(t *testing.T, issuer string, liveKinds ...string) planner.Input {
	t.Helper()
	topology, problems := load.Parse([]byte(strings.Replace(`{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: kv}, spec: {
profile: etcd, image: "example.com/etcd:v3.6.16", storage: {size: 10Gi, className: fast}, resources: {requests: {cpu: "1", memory: 1Gi}},
dns: {zone: kv.example.com}, tls: {mode: cert-manager, issuer: ISSUER}, regions: [{name: r1, clusters: [{name: a, replicas: 1}]},
{name: r2, clusters: [{name: b, replicas: 1}]}, {name: r3, clusters: [{name: c, replicas: 1}]}]}}`, "ISSUER", issuer, 1)), "kv.yaml")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	profile, err := kustomize.ProfileOf(topology)
	assert.NilError(t, err)
	in := planner.Input{Topology: topology, Profile: profile, CheckManifests: true, Offline: len(liveKinds) == 0}
	certificate := func(kind string) map[string]any {
		return map[string]any{"spec": map[string]any{"issuerRef": map[string]any{"name": "ca", "kind": kind}}}
	}
	for i, kind := range liveKinds {
		o := planner.Observation{Cluster: regions.ClusterNames(topology)[i], Objects: []regions.ObjectState{{
			Ref: regions.ObjectRef{Kind: "Certificate", Name: "member"}, Live: certificate(kind),
			After: certificate(topology.Issuer().Kind),
		}}}
		o.State.Cluster, o.State.Stored.Exists = o.Cluster, true
		in.Observed = append(in.Observed, o)
	}
	return in
}

func TestOnlyFirstInstallationRequiresIssuerKind(t *testing.T) {
	t.Parallel()
	isRefused := func(in planner.Input) bool {
		return slices.ContainsFunc(planner.Build(in).Refusals, func(r planner.Refusal) bool { return r.Code == "issuer-kind-required" })
	}
	assert.Check(t, isRefused(certManagerInput(t, "{name: ca}")))
	assert.Check(t, !isRefused(certManagerInput(t, "{name: ca, kind: ClusterIssuer}")))
	assert.Check(t, !isRefused(certManagerInput(t, "{name: ca}", "ClusterIssuer", "ClusterIssuer", "ClusterIssuer")))
}

func TestRunningDeploymentKeepsItsIssuerKind(t *testing.T) {
	t.Parallel()
	kindOf := func(in planner.Input) string {
		return in.Topology.WithInstalled(planner.InstalledValues(in, false)).Issuer().Kind
	}
	assert.Equal(t, kindOf(certManagerInput(t, "{name: ca}", "Issuer", "Issuer", "ClusterIssuer")), "Issuer")
	assert.Equal(t, kindOf(certManagerInput(t, "{name: ca}", "ClusterIssuer", "ClusterIssuer", "Issuer")), "ClusterIssuer")
	assert.Equal(t, kindOf(certManagerInput(t, "{name: ca, kind: ClusterIssuer}", "Issuer", "Issuer", "Issuer")), "ClusterIssuer")
}

// An apply has skipped cluster c. Other commands must change neither that cluster nor the others.
func TestInstalledValuesOfASkippedCluster(t *testing.T) {
	t.Parallel()
	in := certManagerInput(t, "{name: ca, kind: Issuer}", "Issuer", "Issuer", "Issuer")
	protected := map[string]any{"metadata": map[string]any{"annotations": map[string]any{regions.FluxPrune: "disabled"}}}
	for i, live := range []map[string]any{protected, protected, {"metadata": map[string]any{}}} {
		in.Observed[i].Objects = []regions.ObjectState{{Ref: regions.ObjectRef{Kind: "StatefulSet"}, Live: live, After: protected}}
	}
	in.KeepsDefaults = true
	rendering, err := kustomize.Render(in.Topology.WithInstalled(planner.InstalledValues(in, false)), in.Profile, nil)
	assert.NilError(t, err)
	for _, o := range rendering.Overlays {
		assert.Equal(t, strings.Contains(string(rendering.Files[o.Dir+"/kustomization.yaml"]), "sync-options"), o.Cluster != "c", o.Cluster)
	}
}
