package adopt_test

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/regions"
)

const (
	claimSpec = "      accessModes:"
	claimMeta = "metadata: {name: data}"
	podSpec   = "      containers:\n"
	snapshot  = "{apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: tuesday}"
	betaClass = "volume.beta.kubernetes.io/storage-class"
)

func inClaim(line string) []string { return []string{claimSpec, "      " + line + "\n" + claimSpec} }
func inPod(line string) []string   { return []string{podSpec, "      " + line + "\n" + podSpec} }
func annotated(entry string) []string {
	return []string{claimMeta, "metadata: {name: data, annotations: {" + entry + "}}"}
}

func jsonOf(t *testing.T, value any) string {
	t.Helper()
	data, err := json.Marshal(value)
	assert.NilError(t, err)
	return string(data)
}

// withoutClasses marks every referenced class as missing in the new clusters.
func (m move) withoutClasses() move {
	for i := range m.Into {
		m.Into[i].HasClass = map[adopt.ClassRef]bool{}
		for _, ref := range adopt.ReferencedClasses(m.from) {
			m.Into[i].HasClass[ref] = false
		}
	}
	return m
}

func TestSourceOnlySettingsAreRemovedInNewClusters(t *testing.T) {
	for name, c := range map[string]struct {
		edits []string
		field string
	}{
		"snapshot":          {inClaim("dataSource: " + snapshot), "dataSource"},
		"cloned PVC":        {inClaim("dataSource: {kind: PersistentVolumeClaim, name: seed}"), "dataSource"},
		"both data sources": {inClaim("dataSource: " + snapshot + "\n      dataSourceRef: " + snapshot), "dataSource"},
		"dataSourceRef":     {inClaim("dataSourceRef: " + snapshot), "dataSourceRef"},
		"selector":          {inClaim("selector: {matchLabels: {disk: local}}"), "selector"},
		"volumeName":        {inClaim("volumeName: pv-7"), "volumeName"},
		"empty class":       {inClaim(`storageClassName: ""`), "storageClassName"},
		"beta class":        {annotated(betaClass + ": gp2"), betaClass},
		"empty beta class":  {annotated(betaClass + `: ""`), betaClass},
		"alpha class":       {annotated("volume.alpha.kubernetes.io/storage-class: anything"), "volume.alpha.kubernetes.io/storage-class"},
		"selected node":     {annotated("volume.kubernetes.io/selected-node: a"), "volume.kubernetes.io/selected-node"},
		"attributes class":  {inClaim("volumeAttributesClassName: gold"), "volumeAttributesClassName"},
		"priority class":    {inPod("priorityClassName: high\n      priority: 1000"), "priority"},
		"runtime class":     {inPod("runtimeClassName: gvisor"), "runtimeClassName"},
		"scheduler":         {inPod("schedulerName: stork"), "schedulerName"},
		"node":              {inPod("nodeName: a"), "nodeName"},
		"ephemeral volume": {
			inPod("volumes: [{name: tmp, ephemeral: {volumeClaimTemplate: {spec: {dataSource: " + snapshot + "}}}}]"), "dataSource",
		},
		"second template": {
			[]string{"{storage: 1Gi}}\n", "{storage: 1Gi}}\n  - {metadata: {name: wal}, spec: {volumeName: pv-7}}\n"}, "volumeName",
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := moving(t, script, c.edits...).withoutClasses()
			result, err := adopt.Files(m.from, m.Options)
			assert.NilError(t, err)
			before, after := built(t, result, "topology.yaml"), built(t, result, adopt.SpreadFile)
			has := func(cluster string) bool {
				spec := specOf(after.sets[cluster])
				return strings.Contains(jsonOf(t, []any{spec["volumeClaimTemplates"], spec["template"]}), `"`+c.field)
			}
			assert.Check(t, has("usw1") && !has("use1") && !has("euw1"))
			assert.Check(t, after.says(c.field), after.notes)
			assert.Check(t, after.refusals() == nil, after.refusals())
			assert.DeepEqual(t, specOf(after.sets["usw1"])["volumeClaimTemplates"], specOf(before.sets["usw1"])["volumeClaimTemplates"])
		})
	}
}

func TestClassesAreKeptUnlessKnownToBeMissing(t *testing.T) {
	for kind, edits := range map[string][]string{
		"PriorityClass": inPod("priorityClassName: gold"), "RuntimeClass": inPod("runtimeClassName: gold"),
		"VolumeAttributesClass": inClaim("volumeAttributesClassName: gold"), "StorageClass": inClaim("storageClassName: gold"),
	} {
		m := moving(t, script, edits...)
		m.Into[0].HasClass = map[adopt.ClassRef]bool{{Kind: kind, Name: "gold"}: true}
		m.Into[0].Offers.StorageClasses = append(m.Into[0].Offers.StorageClasses, regions.StorageClass{Name: "gold"})
		if kind == "StorageClass" {
			m.Into[1].Offers.NotLooked = []string{"storage classes"}
		}
		a := m.arrives(t)
		for cluster, noted := range map[string]bool{"use1": false, "euw1": true} {
			assert.Check(t, strings.Contains(jsonOf(t, a.sets[cluster]), `"gold"`), "%s in %s", kind, cluster)
			assert.Equal(t, a.notesOn(cluster, kind) != "", noted, "%s in %s: %q", kind, cluster, a.notes)
		}
	}
}

// notesOn returns the note about a cluster that mentions a word.
func (a adopted) notesOn(cluster, word string) string {
	for _, note := range a.notes {
		if strings.HasPrefix(note, cluster) && strings.Contains(note, word) {
			return note
		}
	}
	return ""
}

func TestBetaAnnotationOverridesStorageClassName(t *testing.T) {
	m := moving(t, script, slices.Concat(annotated(betaClass+": gp2"), inClaim("storageClassName: ignored"))...)
	m.Into[0].Offers.StorageClasses = []regions.StorageClass{{Name: "gp2"}, {Name: "ignored"}}
	a := m.arrives(t)
	for cluster, class := range map[string]string{"usw1": "ignored", "use1": "gp2", "euw1": "standard"} {
		assert.Equal(t, regions.VolumesOf(a.sets[cluster])[0].Class, class, cluster)
	}
}

// A field that only one source cluster has is not in the base, so a patch that removed it would not apply.
func TestSettingOfOneSourceClusterNeedsNoPatch(t *testing.T) {
	m := moving(t, vendors, "      accessModes:", "      dataSource: "+snapshot+"\n      accessModes:")
	m.Into[0].Objects = moving(t, vendors).from[0].Objects
	m.from, m.Into = append(m.from, m.Into[0]), m.Into[1:]
	a := m.arrives(t)
	assert.Check(t, strings.Contains(jsonOf(t, a.sets["usw1"]), "tuesday") && !strings.Contains(jsonOf(t, a.sets["euw1"]), "tuesday"))
}

func TestEnvironmentDependenciesAreNamed(t *testing.T) {
	for name, line := range map[string]string{
		"hostAliases":           "hostAliases: [{ip: 192.0.2.1, hostnames: [a]}]",
		"dnsConfig.nameservers": "dnsConfig: {nameservers: [192.0.2.1]}",
		"nfs volume backups":    "volumes: [{name: backups, nfs: {server: a, path: /}}]",
		"csi volume keys":       "volumes: [{name: keys, csi: {driver: secrets-store.csi.k8s.io}}]",
		"seccompProfile db":     "securityContext: {seccompProfile: {type: Localhost, localhostProfile: db}}",
	} {
		a := moving(t, script, inPod(line)...).arrives(t)
		assert.Check(t, a.says(name), "%s: %q", name, a.notes)
	}
}

func withBudget(t *testing.T, setting string) move {
	t.Helper()
	return moving(t, script, "---\n", "---\n{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: etcd}, "+
		"spec: {selector: {matchLabels: {app: etcd}}, "+setting+"}}\n---\n")
}

func (a adopted) budget(t *testing.T, cluster string) string {
	t.Helper()
	spec := specOf(a.object(cluster, "PodDisruptionBudget"))
	return jsonOf(t, []any{spec["minAvailable"], spec["maxUnavailable"]})
}

func TestBudgetsThatWouldBlockDrains(t *testing.T) {
	for _, c := range []struct {
		setting       string
		replicas      int
		source, added string // minAvailable and maxUnavailable
		noted         bool
	}{
		{"minAvailable: 2", 1, "[2,null]", "[null,1]", true},
		{"minAvailable: 2", 2, "[2,null]", "[null,1]", true},
		{"minAvailable: 2", 3, "[2,null]", "[2,null]", false},
		{"minAvailable: 1", 1, "[1,null]", "[null,1]", true},
		{"minAvailable: 51%", 2, `["51%",null]`, "[null,1]", true},
		{"minAvailable: 50%", 2, `["50%",null]`, `["50%",null]`, false},
		{"maxUnavailable: 1", 1, "[null,1]", "[null,1]", false},
		{"maxUnavailable: 10%", 1, `[null,"10%"]`, `[null,"10%"]`, false},
		{"maxUnavailable: 0", 1, "[null,0]", "[null,0]", true},
		{"minAvailable: 100%", 1, `["100%",null]`, `["100%",null]`, true},
	} {
		m := withBudget(t, c.setting)
		m.Replicas = map[string]int{"usw1": 3, "use1": c.replicas, "euw1": c.replicas}
		a := m.arrives(t)
		assert.Check(t, a.budget(t, "usw1") == c.source && a.budget(t, "use1") == c.added, "%v: %s", c, a.budget(t, "use1"))
		assert.Check(t, a.says("PodDisruptionBudget") == c.noted, "%v: %q", c, a.notes)
	}
}

func TestSuggestedPatchFixesTheSourceBudget(t *testing.T) {
	m := withBudget(t, "minAvailable: 2")
	result, err := adopt.Files(m.from, m.Options)
	assert.NilError(t, err)
	a := built(t, result, adopt.SpreadFile)
	assert.Equal(t, a.budget(t, "usw1"), "[2,null]")
	patch := regexp.MustCompile(`patches: .*`).FindString(a.notesOn("usw1", "PodDisruptionBudget"))
	const entry = "context: usw1\n"
	patched := strings.Replace(string(result.Files[adopt.SpreadFile]), entry, entry+"          "+patch+"\n", 1)
	result.Files[adopt.SpreadFile] = []byte(patched)
	assert.Equal(t, built(t, result, adopt.SpreadFile).budget(t, "usw1"), "[null,1]")
}

func TestIndexedPatchesTestTheContainerName(t *testing.T) {
	result, err := adopt.Files(clusters(t), adopt.Options{Zone: "bank.example.com"})
	assert.NilError(t, err)
	const test = "- op: test\n  path: /spec/template/spec/containers/0/name\n  value: db\n"
	patch := result.Files["base/clusters/use1/patch-statefulset-db.yaml"]
	before, after, found := strings.Cut(string(patch), test)
	assert.Assert(t, found && !strings.Contains(before, "op:"), string(patch))
	assert.Equal(t, string(adopt.WithoutNameTests(patch)), before+after)
}
