package adopt_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/kustomize/build"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const (
	upstreamManifestsDir    = "../../cmd/internal/e2e/testdata/adopt/"
	etcdScriptManifest      = "testdata/script.yaml"
	cockroachVendorManifest = upstreamManifestsDir + "one-cluster.yaml"
)

// expansionFixture is a database in one cluster, and two clusters to expand it to.
type expansionFixture struct {
	sources []adopt.Cluster
	adopt.Options
}

// newExpansionFixture loads manifests and applies edits, which are pairs of old and new text.
func newExpansionFixture(t *testing.T, file string, edits ...string) expansionFixture {
	t.Helper()
	data, err := os.ReadFile(file)
	assert.NilError(t, err)
	text := string(data)
	for pair := range slices.Chunk(edits, 2) {
		assert.Assert(t, strings.Contains(text, pair[0]), "%s has no %q", file, pair[0])
		text = strings.ReplaceAll(text, pair[0], pair[1])
	}
	objects, err := build.Objects([]byte(strings.ReplaceAll(text, "NAMESPACE.", "bank.")))
	assert.NilError(t, err)
	cluster := func(name, region string) adopt.Cluster {
		return adopt.Cluster{
			Name: name, Region: region, Context: name, Namespace: "bank", Domain: regions.ClusterDomain,
			Resources: regions.ClusterResources{StorageClasses: []regions.StorageClass{{Name: "standard", Default: true}}},
		}
	}
	m := expansionFixture{sources: []adopt.Cluster{cluster("usw1", "us-west1")}}
	m.sources[0].Objects = objects
	m.Zone, m.Into = "bank.example.com", []adopt.Cluster{cluster("use1", "us-east1"), cluster("euw1", "europe-west1")}
	return m
}

// mustExpand generates and builds the expanded topology.
func (m expansionFixture) mustExpand(t *testing.T) adoptionResult {
	t.Helper()
	result, err := adopt.GenerateFiles(m.sources, m.Options)
	assert.NilError(t, err)
	return buildGeneratedTopology(t, result, adopt.RegionExpansionFile)
}

func (a adoptionResult) planRefusalCodes() (codes []string) {
	for _, r := range planner.Build(planner.Input{Topology: a.topology, Profile: a.profile, Desired: a.objects, Offline: true}).Refusals {
		codes = append(codes, r.Code)
	}
	return codes
}

func (a adoptionResult) replicaLayout() string {
	var sizes []string
	for _, name := range []string{"usw1", "use1", "euw1", "usw2"} {
		if c, found := a.topology.ClusterByName(name); found {
			sizes = append(sizes, fmt.Sprint(a.topology.Pools(c)[0].Replicas))
		}
	}
	return strings.Join(sizes, "+")
}

const envFromConfigMapYAML = "        envFrom: [{configMapRef: {name: settings}}]\n        env: [{name: SERVICE"

// Each installation gets its profile and a component that the planner accepts.
func TestCommonInstallationsCanBeExpanded(t *testing.T) {
	const full = ".{namespace}.svc.cluster.local"
	for name, c := range map[string]struct {
		expansionFixture
		profile, advertised, layout string
	}{
		"the vendor's": {newExpansionFixture(t, cockroachVendorManifest), "cockroachdb", "{pod}.cockroachdb" + full, "3+3+3"},
		"the vendor's, insecure": {
			newExpansionFixture(t, cockroachVendorManifest, "--certs-dir /cockroach/cockroach-certs", "--insecure"), "cockroachdb",
			"{pod}.cockroachdb" + full, "3+3+3",
		},
		"Helm": {
			newExpansionFixture(t, upstreamManifestsDir+"helm.yaml", "replicas: 1", "replicas: 3"), "cockroachdb",
			"{pod}.bank-cockroachdb" + full,
			"3+3+3",
		},
		"etcd.io":   {newExpansionFixture(t, upstreamManifestsDir+"etcd.yaml"), "etcd", "{pod}.etcd", "1+1+1"},
		"variables": {newExpansionFixture(t, upstreamManifestsDir+"etcd-variables.yaml"), "etcd", "{pod}.store-peers" + full, "1+1+1"},
		"entry point": {
			newExpansionFixture(t, upstreamManifestsDir+"etcd-variables.yaml", "command: [/usr/local/bin/etcd]", ""), "etcd",
			"{pod}.store-peers" + full, "1+1+1",
		},
		"script": {newExpansionFixture(t, etcdScriptManifest, "replicas: 3", "replicas: 5"), "etcd", "{pod}.peers", "2+2+1"},
		"ConfigMap": {newExpansionFixture(t, etcdScriptManifest, "        env: [{name: SERVICE", envFromConfigMapYAML,
			"--listen-peer-urls http://0.0.0.0:2380", "",
			"---\n", "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, "+
				"data: {ETCD_LISTEN_PEER_URLS: 'http://0.0.0.0:2380', "+
				"ETCD_INITIAL_CLUSTER_STATE: new, ETCD_NAME: a}}\n---\n"), "etcd", "{pod}.peers", "1+1+1"},
	} {
		t.Run(name, func(t *testing.T) {
			result, err := adopt.GenerateFiles(c.sources, c.Options)
			assert.NilError(t, err)
			current, expanded := buildGeneratedTopology(t, result, "topology.yaml"), buildGeneratedTopology(t, result,
				adopt.RegionExpansionFile)
			assert.Equal(t, current.topology.Spec.Profile, c.profile)
			assert.Equal(t, current.topology.Spec.Advertised, c.advertised)
			assert.Equal(t, expanded.replicaLayout(), c.layout)
			assert.Equal(t, expanded.topology.Spec.Survive.Failure, regions.FailureRegion)
			assert.Check(t, expanded.planRefusalCodes() == nil, expanded.planRefusalCodes())
			assertValidEnvVars(t, firstContainer(t, expanded.statefulSets["euw1"]))

			c.Into = nil
			before, err := adopt.GenerateFiles(c.sources, c.Options)
			assert.NilError(t, err)
			for file, data := range before.Files {
				assert.Equal(t, string(result.Files[file]), string(data), "--into changes "+file)
			}
			if strings.Contains(string(result.Files["spread/statefulset.yaml"]), "--") {
				result.Files[adopt.RegionExpansionFile] = []byte(strings.Replace(string(result.Files[adopt.RegionExpansionFile]),
					"[./spread]", "[]", 1))
				assert.Check(t, slices.Contains(buildGeneratedTopology(t, result, adopt.RegionExpansionFile).planRefusalCodes(),
					"not-spread"))
			}
		})
	}
}

// assertValidEnvVars checks that each variable has one source and only references earlier variables.
func assertValidEnvVars(t *testing.T, container map[string]any) {
	t.Helper()
	env := container["env"].([]any)
	for i, item := range env {
		e := item.(map[string]any)
		value, _ := e["value"].(string)
		assert.Check(t, e["$patch"] == nil && (value == "" || e["valueFrom"] == nil), e)
		for _, later := range env[i:] {
			assert.Check(t, !strings.Contains(value, fmt.Sprintf("$(%s)", later.(map[string]any)["name"])), env)
		}
	}
}

func TestExpansionFilesGolden(t *testing.T) {
	m := newExpansionFixture(t, etcdScriptManifest)
	result, err := adopt.GenerateFiles(m.sources, m.Options)
	assert.NilError(t, err)
	for _, name := range []string{adopt.RegionExpansionFile, "spread/kustomization.yaml", "spread/statefulset.yaml"} {
		golden.Assert(t, string(result.Files[name]), filepath.Join("golden", name))
	}
}

func TestExpansionReplicaLayouts(t *testing.T) {
	for _, c := range []struct {
		current   string
		requested map[string]int
		into      int
		layout    string
		survives  regions.Failure
	}{
		{"1", nil, 2, "1+1+1", regions.FailureRegion},
		{"7", nil, 2, "3+2+2", regions.FailureRegion},
		{"3", map[string]int{"usw1": 2}, 2, "2+2+1", regions.FailureRegion},
		{"3", map[string]int{"usw1": 3, "use1": 1, "euw1": 1}, 2, "3+1+1", regions.FailureNode},
		{"3", nil, 1, "2+1", regions.FailureNode},
		{"3", nil, 3, "1+2+1+1", regions.FailureRegion},
	} {
		m := newExpansionFixture(t, etcdScriptManifest, "replicas: 3", "replicas: "+c.current)
		m.Into = append(m.Into, adopt.Cluster{Name: "usw2", Context: "usw2", Region: "us-west1", Namespace: "bank"})[:c.into]
		m.Replicas = c.requested
		a := m.mustExpand(t)
		assert.Check(t, a.replicaLayout() == c.layout && a.topology.Spec.Survive.Failure == c.survives, "%v: %s, %s", c, a.replicaLayout(),
			a.topology.Spec.Survive.Failure)
		assert.Equal(t, a.notesContain("loss of a region"), c.survives != regions.FailureRegion)
	}
}

func (a adoptionResult) notesContain(word string) bool {
	return strings.Contains(strings.Join(a.notes, "\n"), word)
}

// Expansion is refused, and both the refusal and the notes give the reason.
func TestUnsupportedEtcdFallsBackToGeneric(t *testing.T) {
	const hook = "        lifecycle: {preStop: {exec: {command: [sh, -c, 'etcdctl member remove $(id)']}}}\n        command:\n"
	for reason, edits := range map[string][]string{
		"preStop":                 {"        command:\n", hook},
		"script of container":     {"mkdir -p /var/run/etcd", "etcdctl member add $HOSTNAME"},
		"--config-file":           {"--initial-cluster-token bank", "--config-file /etc/etcd.yaml"},
		"--listen-client-urls":    {"0.0.0.0:2379", "0.0.0.0:4001"},
		"--advertise-client-urls": {"http://${HOSTNAME}.${SERVICE}:2379", "http://etcd:2379"},
		"${POD_IP}":               {"http://${HOSTNAME}.${SERVICE}:2380", "http://${POD_IP}:2380"},
		"ETCDCTL_ENDPOINTS":       {"env: [", "env: [{name: ETCDCTL_ENDPOINTS, value: 'etcd:2379'}, "},
		"no etcdctl":              nil,
	} {
		m := newExpansionFixture(t, etcdScriptManifest, edits...)
		if edits == nil {
			m.HooksUnusable = reason
		}
		m.assertRefused(t, reason)
		m.Into = nil
		a := mustAdopt(t, m.sources, m.Options)
		assert.Check(t, a.topology.Spec.Profile == "generic" && a.topology.Spec.Survive.Model == regions.ModelQuorumGroup &&
			a.notesContain(reason), reason)
	}
}
