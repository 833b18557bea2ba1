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

// refused expects a NotAdoptableError that contains wantText.
func (m move) refused(t *testing.T, names string) {
	t.Helper()
	_, err := adopt.Files(m.from, m.Options)
	_, unfit := errors.AsType[*adopt.Unfit](err)
	assert.Check(t, unfit && strings.Contains(err.Error(), names), "%v; want a refusal that names %s", err, names)
}

func (a adopted) object(cluster, kind string) map[string]any {
	return a.objects[cluster][slices.IndexFunc(a.objects[cluster], func(o map[string]any) bool { return o["kind"] == kind })]
}

func specOf(object map[string]any) map[string]any { return object["spec"].(map[string]any) }

func TestImmutableFields(t *testing.T) {
	m := moving(t, script, "accessModes:", "storageClassName: gp3\n      accessModes:", "replicas: 3", "replicas: 5")
	m.Into[1].Offers.StorageClasses = []regions.StorageClass{{Name: "gp3"}}
	a := m.arrives(t)
	assert.Check(t, a.says("OrderedReady") && a.says(`use1 has no StorageClass "gp3"`) && !a.says("euw1 has no"), a.notes)
	for cluster, want := range map[string][2]any{"usw1": {nil, "gp3"}, "use1": {"Parallel", "standard"}, "euw1": {"Parallel", "gp3"}} {
		spec := specOf(a.sets[cluster])
		claim := specOf(spec["volumeClaimTemplates"].([]any)[0].(map[string]any))
		assert.Equal(t, [2]any{spec["podManagementPolicy"], claim["storageClassName"]}, want, cluster)
		assert.Equal(t, spec["serviceName"], "peers")
		assert.DeepEqual(t, spec["selector"], map[string]any{"matchLabels": map[string]any{"app": "etcd"}})
		assert.Equal(t, specOf(a.object(cluster, "Service"))["publishNotReadyAddresses"], nil,
			"clients would find members that are not ready")
	}
}

func TestAnotherNamespace(t *testing.T) {
	m := moving(t, published+"multiregion.yaml", "NAMESPACE}", "bank}", "REGION", "us-west1", "replicas: 1", "replicas: 3")
	m.Into[0].Namespace = "east"
	a := m.arrives(t)
	assert.Check(t, a.refusals() == nil, a.refusals())
	for cluster, namespace := range map[string]string{"use1": "east", "euw1": "bank"} {
		assert.Equal(t, a.sets[cluster]["metadata"].(map[string]any)["namespace"], namespace)
		assert.Equal(t, a.object(cluster, "RoleBinding")["subjects"].([]any)[0].(map[string]any)["namespace"], namespace)
		assert.Check(t, slices.ContainsFunc(a.objects[cluster], func(o map[string]any) bool { return o["kind"] == "Role" }), "its Role")
	}
}

func TestTiesAreNoted(t *testing.T) {
	const spec, start = "      containers:\n", "--http-addr 0.0.0.0"
	for names, m := range map[string]move{
		"release bank": moving(t, published+"helm.yaml"),
		"use1: the pods need Secrets (cockroachdb.node)": moving(t, vendors),
		"zone=b":           moving(t, vendors, start, "--locality=region=us-west1,zone=b"),
		"nodeSelector":     moving(t, script, spec, "      nodeSelector: {pool: west}\n"+spec),
		"externalIPs":      moving(t, script, "clusterIP: None", "externalIPs: [192.0.2.1]"),
		"PVC shared":       moving(t, script, spec, "      volumes: [{name: v, persistentVolumeClaim: {claimName: shared}}]\n"+spec),
		"ConfigMap absent": moving(t, script, spec, "      volumes: [{name: v, configMap: {name: absent}}]\n"+spec),
	} {
		m.Into[0].Offers.Nodes = []regions.NodeRoom{{Name: "a", Labels: map[string]string{"pool": "east"}}}
		a := m.arrives(t)
		assert.Check(t, a.says(names), "%s: %q", names, a.notes)
	}
	fixed := moving(t, script, "clusterIP: None", "clusterIP: 10.96.0.7").arrives(t)
	assert.Equal(t, specOf(fixed.object("use1", "Service"))["clusterIP"], nil)
	assert.Equal(t, len(fixed.notes), 1, "only that no replica is ready: %q", fixed.notes)
}

func TestTiesAreRefused(t *testing.T) {
	for names, m := range map[string]move{
		"patch service peers":  moving(t, script, "{name: peers}", "{name: peers, ownerReferences: [{kind: Operator, name: gone}]}"),
		"governing Service":    moving(t, script, "serviceName: peers", "serviceName: absent"),
		"volumeClaimTemplates": moving(t, script, "  volumeClaimTemplates:", "  others:"),
		"usw1=usw1@west":       moving(t, vendors, "--http-addr 0.0.0.0", "--locality region=west"),
		"quorate apply":        moving(t, script, "env: [", "env: [{name: QUORATE_POD, value: a}, "),
		"--data-dir":           moving(t, script, "--data-dir", "--wal-dir"),
	} {
		m.refused(t, names)
	}
	m := moving(t, script)
	m.Into[1].Objects = m.from[0].Objects
	m.refused(t, "--namespace euw1=")
}

// Two clusters in one region fail together, regardless of the region names in the topology.
func TestRegionsOfTheNodes(t *testing.T) {
	in := func(regionsOfNodes ...string) move {
		m := moving(t, script)
		for i, region := range regionsOfNodes {
			m.Into[i].Offers.Nodes = []regions.NodeRoom{{Name: "a", Labels: map[string]string{"topology.kubernetes.io/region": region}}}
		}
		return m
	}
	assert.Assert(t, in("mars", "venus").arrives(t).says("venus"))
	in("mars", "mars").refused(t, "mars")
}

// The source clusters must use the same command.
func TestFromTwoClusters(t *testing.T) {
	two := func(flags string) move {
		m, other := moving(t, vendors), moving(t, vendors, "--http-addr 0.0.0.0", flags)
		m.Into[0].Objects = other.from[0].Objects
		m.from, m.Into = append(m.from, m.Into[0]), m.Into[1:]
		return m
	}
	a := two("--http-addr 0.0.0.0 --locality=region=us-east1").arrives(t)
	assert.Check(t, a.refusals() == nil && a.says("base/clusters"), "%q %q", a.refusals(), a.notes)
	two("--http-addr 127.0.0.1").refused(t, "use1: the database command")
}

func TestNetworkPolicies(t *testing.T) {
	const in, all = "podSelector: {matchLabels: {app: etcd}}, policyTypes: [Ingress], ", "{ipBlock: {cidr: 10.0.0.0/8}}"
	for spec, shut := range map[string]string{
		in + "ingress: [{from: [{podSelector: {}}]}]":                                    "10.2.0.0/16 on port 2379 and 2380",
		"podSelector: {}, policyTypes: [Egress]":                                         "egress",
		in + "ingress: [{from: [" + all + "], ports: [{port: client}]}]":                 "on port 2380",
		in + "ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.3.0.0/16]}}]}]": "euw1",
		in + "ingress: [{from: [" + all + "], ports: [{port: 2379, endPort: 2380}]}]":    "",
		in + "ingress: [{}]": "",
		"podSelector: {matchLabels: {app: other}}, policyTypes: [Ingress]": "",
	} {
		m := moving(t, script)
		for i, address := range []string{"10.2.0.5", "10.3.0.5"} {
			m.Into[i].Offers.Pods.Seen = []netip.Addr{netip.MustParseAddr(address)}
		}
		assert.NilError(t, yaml.Unmarshal([]byte("[{metadata: {name: own}, spec: {"+spec+"}}]"), &m.from[0].Policies))
		if shut == "" {
			m.arrives(t)
		} else {
			m.refused(t, shut)
		}
	}
}
