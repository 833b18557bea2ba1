package cli

import (
	"compress/gzip"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/json"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/terraform"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// withChangesSinceRelease edits one cluster's released objects into today's. It lists every intended difference, and the changelog has
// an upgrade step for each.
func withChangesSinceRelease(t *regions.Topology, objects []map[string]any) []map[string]any {
	for _, object := range objects {
		if regions.IsKind(object, "StatefulSet") && t.Spec.Profile == "etcd" && t.Spec.Base == "" {
			addEtcdDefaults(t, object)
		}
		if u := (unstructured.Unstructured{Object: object}); u.GetKind() == "Namespace" || u.GetKind() == "StatefulSet" {
			annotations := map[string]string{
				"argocd.argoproj.io/sync-options": "Delete=false,Prune=false", "kustomize.toolkit.fluxcd.io/prune": "disabled",
			}
			maps.Copy(annotations, u.GetAnnotations())
			u.SetAnnotations(annotations)
		}
	}
	return objects
}

func addZoneAffinity(t *regions.Topology, cluster string, objects []map[string]any) {
	c, _ := t.ClusterByName(cluster)
	if len(c.Zones) == 0 || t.Spec.Base != "" || t.HasStatefulSetPerZone() {
		return
	}
	var zones []any
	for _, zone := range slices.Sorted(slices.Values(c.Zones)) {
		zones = append(zones, zone)
	}
	inZones := map[string]any{"key": "topology.kubernetes.io/zone", "operator": "In", "values": zones}
	term := map[string]any{"matchExpressions": []any{inZones}}
	_ = unstructured.SetNestedField(manifest.FindObject(objects, "StatefulSet", t.Metadata.Name), []any{term}, "spec", "template", "spec",
		"affinity", "nodeAffinity", "requiredDuringSchedulingIgnoredDuringExecution", "nodeSelectorTerms") // the comparison would fail
}

func addEtcdDefaults(t *regions.Topology, sts map[string]any) {
	containers, _, _ := unstructured.NestedFieldNoCopy(sts, "spec", "template", "spec", "containers")
	etcd := containers.([]any)[0].(map[string]any)
	if t.Spec.DataChecks == "" {
		etcd["command"] = append(etcd["command"].([]any), "--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true")
	}
	if t.Spec.Membership != "" {
		return
	}
	etcd["command"] = slices.DeleteFunc(etcd["command"].([]any), func(arg any) bool {
		return arg == "--initial-cluster-state=new" || strings.HasPrefix(arg.(string), "--initial-cluster=")
	})
	variable := func(name, key string) any {
		ref := map[string]any{"name": regions.MemberListName(t.Metadata.Name), "key": key}
		return map[string]any{"name": name, "valueFrom": map[string]any{"configMapKeyRef": ref}}
	}
	etcd["env"] = slices.Insert(etcd["env"].([]any), 1, variable("ETCD_INITIAL_CLUSTER", "list"),
		variable("ETCD_INITIAL_CLUSTER_STATE", "state"))
}

// addForwarderLimits edits the released Corefile. The DNS servers' pod template has a digest of it, which must change.
func addForwarderLimits(t *testing.T, released, current []map[string]any, name string) {
	t.Helper()
	data := manifest.FindObject(released, "ConfigMap", name)["data"].(map[string]any)
	data["Corefile"] = strings.NewReplacer(
		"    forward . 127.0.0.1",
		"    # Questions that arrive faster than they can be answered are dropped, and do not pile up in memory.\n    shed\n"+
			"    forward . 127.0.0.1",
		"max_fails 0\n", "max_fails 0\n        max_concurrent 1000\n",
		"    # A name that is denied", "    shed\n    # A name that is denied",
	).Replace(data["Corefile"].(string))
	path := []string{"spec", "template", "metadata", "annotations", "quorate.dev/authority"}
	before, _, _ := unstructured.NestedString(manifest.FindObject(released, "Deployment", name), path...)
	after, _, _ := unstructured.NestedString(manifest.FindObject(current, "Deployment", name), path...)
	assert.Assert(t, before != after)
	assert.NilError(t, unstructured.SetNestedField(manifest.FindObject(released, "Deployment", name), after, path...))
}

// releasedOutput is the content of NAME.built.json.gz.
type releasedOutput struct {
	Objects   map[string][]map[string]any `json:"objects"`
	Canonical string                      `json:"canonical"`
}

func readReleasedOutput(t *testing.T, name string) (out releasedOutput) {
	t.Helper()
	assert.NilError(t, json.Unmarshal([]byte(readFixture(t, name+".built.json.gz")), &out))
	return out
}

func assertOnlyIntendedChanges(t *testing.T, name string, d *session.Deployment) {
	t.Helper()
	want := readReleasedOutput(t, name).Objects
	for cluster, objects := range want {
		want[cluster] = withChangesSinceRelease(d.Topology, objects)
		addZoneAffinity(d.Topology, cluster, objects)
		if server := d.Topology.InClusterDNSServer(); server != nil && server.ForwarderLimits == "" {
			addForwarderLimits(t, objects, d.Desired[cluster], regions.DNSServerName(d.Topology.Metadata.Name))
		}
	}
	assert.DeepEqual(t, d.Desired, want)
}

// forEachReleasedTopology loads the topologies of a directory. name is a topology's path without the extension.
func forEachReleasedTopology(t *testing.T, fixtures string, test func(t *testing.T, name string, d *session.Deployment)) {
	t.Helper()
	dir := t.TempDir() // loading a topology in place looks for .git, whose modification time then invalidates Go's test cache
	assert.NilError(t, os.CopyFS(dir, os.DirFS(fixtures)))
	topologies, err := filepath.Glob(filepath.Join(dir, "*.yaml"))
	assert.NilError(t, err)
	assert.Assert(t, len(topologies) > 0)
	for _, file := range topologies {
		name := strings.TrimSuffix(file, ".yaml")
		t.Run(filepath.Base(name), func(t *testing.T) {
			t.Parallel()
			d, err := (&session.Session{File: file, Env: os.Getenv}).LoadDeployment(t.Context())
			assert.NilError(t, err)
			test(t, name, d)
		})
	}
}

// A deployment from the init of commit ae066ec9 keeps its pod templates, apart from the affinity for its zones (see
// testdata/released-init/README.md).
func TestReleasedInitExamplesKeepTheirPodTemplates(t *testing.T) {
	t.Parallel()
	forEachReleasedTopology(t, "testdata/released-init", func(t *testing.T, name string, d *session.Deployment) {
		for cluster, released := range readReleasedOutput(t, name).Objects {
			addZoneAffinity(d.Topology, cluster, released)
			spec := manifest.FindObject(released, "StatefulSet", "bank")["spec"]
			assert.Assert(t, spec != nil)
			assert.DeepEqual(t, manifest.FindObject(d.Desired[cluster], "StatefulSet", "bank")["spec"], spec)
			d.Desired[cluster] = slices.DeleteFunc(d.Desired[cluster], func(o map[string]any) bool { return o["kind"] == "ConfigMap" })
		}
		assertOnlyIntendedChanges(t, name, d)
	})
}

// TestOutputMatchesReleasedVersion compares the current output with that of commit 94c3d5b9 (see testdata/released/README.md).
func TestOutputMatchesReleasedVersion(t *testing.T) {
	t.Parallel()
	forEachReleasedTopology(t, "testdata/released", func(t *testing.T, name string, d *session.Deployment) {
		assertOnlyIntendedChanges(t, name, d)
		released := readReleasedOutput(t, name)
		canonical, err := load.CanonicalYAML(d.Topology)
		assert.NilError(t, err)
		assert.Equal(t, string(canonical), released.Canonical)

		in := d.OfflinePlanInput()
		in.Offline = true
		saved, err := planner.DecodeSaved([]byte(readFixture(t, name+".plan.json.gz")))
		assert.NilError(t, err)
		_, stale := planner.ReplanSaved(saved, in)
		assert.Assert(t, slices.ContainsFunc(stale, func(d planner.Drift) bool { return d.Code == "rendered" }), "%v", stale)

		// Only the changed objects make the saved plan stale, and trigger Terraform.
		in.Desired, in.Topology = released.Objects, in.Topology.WithInstalled(planner.EarlierValues(in.Topology)[0])
		plan, stale := planner.ReplanSaved(saved, in)
		assert.Equal(t, len(stale), 0, "%v", stale)
		assert.Equal(t, saved.CountCompletedSteps(plan), 0, "steps of the saved plan are missing")
		assert.Equal(t, terraform.DesiredState(in)["wanted"]+"\n", readFixture(t, name+".wanted"))

		entry, err := exec.CommandContext(t.Context(), "quorate", "dns", "stub", "-f", d.File, "--cluster", saved.Clusters[0].Name,
			"--corefile", "testdata/released/Corefile", "--to", "192.0.2.53").Output()
		assert.NilError(t, err)
		assert.Equal(t, string(entry), readFixture(t, name+".Corefile"))
	})
}

// readFixture returns the content of a file, decompressed if its name ends in .gz.
func readFixture(t *testing.T, name string) string {
	t.Helper()
	file, err := os.Open(name)
	assert.NilError(t, err)
	defer func() { _ = file.Close() }()
	var content io.Reader = file
	if strings.HasSuffix(name, ".gz") {
		content, err = gzip.NewReader(file)
		assert.NilError(t, err)
	}
	data, err := io.ReadAll(content)
	assert.NilError(t, err)
	return string(data)
}
