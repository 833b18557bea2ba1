package adopt_test

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/regions"
)

// assertRefused expects a NotAdoptableError that contains wantText.
func (m expansionFixture) assertRefused(t *testing.T, wantText string) {
	t.Helper()
	_, err := adopt.GenerateFiles(m.sources, m.Options)
	_, notAdoptable := errors.AsType[*adopt.NotAdoptableError](err)
	assert.Check(t, notAdoptable && strings.Contains(err.Error(), wantText), "%v; want a refusal that names %s", err, wantText)
}

func (a adoptionResult) objectOfKind(cluster, kind string) map[string]any {
	return a.objects[cluster][slices.IndexFunc(a.objects[cluster], func(o map[string]any) bool { return o["kind"] == kind })]
}

func objectSpec(object map[string]any) map[string]any { return object["spec"].(map[string]any) }

func TestImmutableFieldsChangeOnlyInNewClusters(t *testing.T) {
	m := newExpansionFixture(t, etcdScriptManifest, "accessModes:", "storageClassName: gp3\n      accessModes:", "replicas: 3",
		"replicas: 5")
	m.Into[1].Resources.StorageClasses = []regions.StorageClass{{Name: "gp3"}}
	a := m.mustExpand(t)
	assert.Check(t, a.notesContain("OrderedReady") && a.notesContain(`use1 has no StorageClass "gp3"`) &&
		!a.notesContain("euw1 has no"), a.notes)
	for cluster, want := range map[string][2]any{"usw1": {nil, "gp3"}, "use1": {"Parallel", "standard"}, "euw1": {"Parallel", "gp3"}} {
		spec := objectSpec(a.statefulSets[cluster])
		pvc := objectSpec(spec["volumeClaimTemplates"].([]any)[0].(map[string]any))
		assert.Equal(t, [2]any{spec["podManagementPolicy"], pvc["storageClassName"]}, want, cluster)
		assert.Equal(t, spec["serviceName"], "peers")
		assert.DeepEqual(t, spec["selector"], map[string]any{"matchLabels": map[string]any{"app": "etcd"}})
		assert.Equal(t, objectSpec(a.objectOfKind(cluster, "Service"))["publishNotReadyAddresses"], nil,
			"clients would find members that are not ready")
	}
}

func TestExpansionToDifferentNamespace(t *testing.T) {
	m := newExpansionFixture(t, upstreamManifestsDir+"multiregion.yaml", "NAMESPACE}", "bank}", "REGION", "us-west1", "replicas: 1",
		"replicas: 3")
	m.Into[0].Namespace = "east"
	a := m.mustExpand(t)
	assert.Check(t, a.planRefusalCodes() == nil, a.planRefusalCodes())
	for cluster, namespace := range map[string]string{"use1": "east", "euw1": "bank"} {
		assert.Equal(t, a.statefulSets[cluster]["metadata"].(map[string]any)["namespace"], namespace)
		assert.Equal(t, a.objectOfKind(cluster, "RoleBinding")["subjects"].([]any)[0].(map[string]any)["namespace"], namespace)
		assert.Check(t, slices.ContainsFunc(a.objects[cluster], func(o map[string]any) bool { return o["kind"] == "Role" }), "its Role")
	}
}

func TestClusterSpecificSettingsAreNoted(t *testing.T) {
	const spec, start = "      containers:\n", "--http-addr 0.0.0.0"
	for wantText, m := range map[string]expansionFixture{
		"release bank": newExpansionFixture(t, upstreamManifestsDir+"helm.yaml"),
		"use1: the pods need Secrets (cockroachdb.node)": newExpansionFixture(t, cockroachVendorManifest),
		"zone=b":       newExpansionFixture(t, cockroachVendorManifest, start, "--locality=region=us-west1,zone=b"),
		"nodeSelector": newExpansionFixture(t, etcdScriptManifest, spec, "      nodeSelector: {pool: west}\n"+spec),
		"externalIPs":  newExpansionFixture(t, etcdScriptManifest, "clusterIP: None", "externalIPs: [192.0.2.1]"),
		"PVC shared": newExpansionFixture(t, etcdScriptManifest, spec, "      volumes: [{name: v, persistentVolumeClaim: "+
			"{claimName: shared}}]\n"+spec),
		"ConfigMap absent": newExpansionFixture(t, etcdScriptManifest, spec, "      volumes: [{name: v, configMap: {name: absent}}]\n"+
			spec),
	} {
		m.Into[0].Resources.Nodes = []regions.NodeHeadroom{{Name: "a", Labels: map[string]string{"pool": "east"}}}
		a := m.mustExpand(t)
		assert.Check(t, a.notesContain(wantText), "%s: %q", wantText, a.notes)
	}
	fixed := newExpansionFixture(t, etcdScriptManifest, "clusterIP: None", "clusterIP: 10.96.0.7").mustExpand(t)
	assert.Equal(t, objectSpec(fixed.objectOfKind("use1", "Service"))["clusterIP"], nil)
	assert.Equal(t, len(fixed.notes), 1, "only that no replica is ready: %q", fixed.notes)
}

func TestNonPortableSetupsAreRefused(t *testing.T) {
	for wantText, m := range map[string]expansionFixture{
		"patch service peers": newExpansionFixture(t, etcdScriptManifest, "{name: peers}",
			"{name: peers, ownerReferences: [{kind: Operator, name: gone}]}"),
		"governing Service":    newExpansionFixture(t, etcdScriptManifest, "serviceName: peers", "serviceName: absent"),
		"volumeClaimTemplates": newExpansionFixture(t, etcdScriptManifest, "  volumeClaimTemplates:", "  others:"),
		"usw1=usw1@west":       newExpansionFixture(t, cockroachVendorManifest, "--http-addr 0.0.0.0", "--locality region=west"),
		"quorate apply":        newExpansionFixture(t, etcdScriptManifest, "env: [", "env: [{name: QUORATE_POD, value: a}, "),
		"--data-dir":           newExpansionFixture(t, etcdScriptManifest, "--data-dir", "--wal-dir"),
	} {
		m.assertRefused(t, wantText)
	}
	m := newExpansionFixture(t, etcdScriptManifest)
	m.Into[1].Objects = m.sources[0].Objects
	m.assertRefused(t, "--namespace euw1=")
}

// Two clusters in one region fail together, regardless of the region names in the topology.
func TestNodeRegionLabelsAreChecked(t *testing.T) {
	withNodeRegions := func(regionsOfNodes ...string) expansionFixture {
		m := newExpansionFixture(t, etcdScriptManifest)
		for i, region := range regionsOfNodes {
			m.Into[i].Resources.Nodes = []regions.NodeHeadroom{{
				Name:   "a",
				Labels: map[string]string{"topology.kubernetes.io/region": region},
			}}
		}
		return m
	}
	assert.Assert(t, withNodeRegions("mars", "venus").mustExpand(t).notesContain("venus"))
	withNodeRegions("mars", "mars").assertRefused(t, "mars")
}

// The source clusters must use the same command.
func TestExpansionFromTwoSourceClusters(t *testing.T) {
	two := func(flags string) expansionFixture {
		m, other := newExpansionFixture(t, cockroachVendorManifest), newExpansionFixture(t, cockroachVendorManifest,
			"--http-addr 0.0.0.0", flags)
		m.Into[0].Objects = other.sources[0].Objects
		m.sources, m.Into = append(m.sources, m.Into[0]), m.Into[1:]
		return m
	}
	a := two("--http-addr 0.0.0.0 --locality=region=us-east1").mustExpand(t)
	assert.Check(t, a.planRefusalCodes() == nil && a.notesContain("base/clusters"), "%q %q", a.planRefusalCodes(), a.notes)
	two("--http-addr 127.0.0.1").assertRefused(t, "use1: the database command")
}

func TestBlockingNetworkPoliciesAreRefused(t *testing.T) {
	const in, all = "podSelector: {matchLabels: {app: etcd}}, policyTypes: [Ingress], ", "{ipBlock: {cidr: 10.0.0.0/8}}"
	for spec, wantRefusal := range map[string]string{
		in + "ingress: [{from: [{podSelector: {}}]}]":                                    "10.2.0.0/16 on port 2379 and 2380",
		"podSelector: {}, policyTypes: [Egress]":                                         "egress",
		in + "ingress: [{from: [" + all + "], ports: [{port: client}]}]":                 "on port 2380",
		in + "ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.3.0.0/16]}}]}]": "euw1",
		in + "ingress: [{from: [" + all + "], ports: [{port: 2379, endPort: 2380}]}]":    "",
		in + "ingress: [{}]": "",
		"podSelector: {matchLabels: {app: other}}, policyTypes: [Ingress]": "",
	} {
		m := newExpansionFixture(t, etcdScriptManifest)
		for i, address := range []string{"10.2.0.5", "10.3.0.5"} {
			m.Into[i].Resources.Pods.Seen = []netip.Addr{netip.MustParseAddr(address)}
		}
		assert.NilError(t, yaml.Unmarshal([]byte("[{metadata: {name: own}, spec: {"+spec+"}}]"), &m.sources[0].Policies))
		if wantRefusal == "" {
			m.mustExpand(t)
		} else {
			m.assertRefused(t, wantRefusal)
		}
	}
}
