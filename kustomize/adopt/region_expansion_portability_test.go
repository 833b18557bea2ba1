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
	pvcSpecAnchor              = "      accessModes:"
	pvcMetadataAnchor          = "metadata: {name: data}"
	podSpecAnchor              = "      containers:\n"
	snapshotRefYAML            = "{apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: tuesday}"
	betaStorageClassAnnotation = "volume.beta.kubernetes.io/storage-class"
)

func addToPVCSpec(line string) []string {
	return []string{pvcSpecAnchor, "      " + line + "\n" + pvcSpecAnchor}
}

func addToPodSpec(line string) []string {
	return []string{podSpecAnchor, "      " + line + "\n" + podSpecAnchor}
}

func addPVCAnnotation(entry string) []string {
	return []string{pvcMetadataAnchor, "metadata: {name: data, annotations: {" + entry + "}}"}
}

func mustMarshalJSON(t *testing.T, value any) string {
	t.Helper()
	data, err := json.Marshal(value)
	assert.NilError(t, err)
	return string(data)
}

// withoutClasses marks every referenced class as missing in the new clusters.
func (m expansionFixture) withoutClasses() expansionFixture {
	for i := range m.Into {
		m.Into[i].HasClass = map[adopt.ClassRef]bool{}
		for _, ref := range adopt.ReferencedClasses(m.sources) {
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
		"snapshot":          {addToPVCSpec("dataSource: " + snapshotRefYAML), "dataSource"},
		"cloned PVC":        {addToPVCSpec("dataSource: {kind: PersistentVolumeClaim, name: seed}"), "dataSource"},
		"both data sources": {addToPVCSpec("dataSource: " + snapshotRefYAML + "\n      dataSourceRef: " + snapshotRefYAML), "dataSource"},
		"dataSourceRef":     {addToPVCSpec("dataSourceRef: " + snapshotRefYAML), "dataSourceRef"},
		"selector":          {addToPVCSpec("selector: {matchLabels: {disk: local}}"), "selector"},
		"volumeName":        {addToPVCSpec("volumeName: pv-7"), "volumeName"},
		"empty class":       {addToPVCSpec(`storageClassName: ""`), "storageClassName"},
		"beta class":        {addPVCAnnotation(betaStorageClassAnnotation + ": gp2"), betaStorageClassAnnotation},
		"empty beta class":  {addPVCAnnotation(betaStorageClassAnnotation + `: ""`), betaStorageClassAnnotation},
		"alpha class": {
			addPVCAnnotation("volume.alpha.kubernetes.io/storage-class: anything"),
			"volume.alpha.kubernetes.io/storage-class",
		},
		"selected node":    {addPVCAnnotation("volume.kubernetes.io/selected-node: a"), "volume.kubernetes.io/selected-node"},
		"attributes class": {addToPVCSpec("volumeAttributesClassName: gold"), "volumeAttributesClassName"},
		"priority class":   {addToPodSpec("priorityClassName: high\n      priority: 1000"), "priority"},
		"runtime class":    {addToPodSpec("runtimeClassName: gvisor"), "runtimeClassName"},
		"scheduler":        {addToPodSpec("schedulerName: stork"), "schedulerName"},
		"node":             {addToPodSpec("nodeName: a"), "nodeName"},
		"ephemeral volume": {
			addToPodSpec("volumes: [{name: tmp, ephemeral: {volumeClaimTemplate: {spec: {dataSource: " + snapshotRefYAML + "}}}}]"),
			"dataSource",
		},
		"second template": {
			[]string{"{storage: 1Gi}}\n", "{storage: 1Gi}}\n  - {metadata: {name: wal}, spec: {volumeName: pv-7}}\n"}, "volumeName",
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newExpansionFixture(t, etcdScriptManifest, c.edits...).withoutClasses()
			result, err := adopt.GenerateFiles(m.sources, m.Options)
			assert.NilError(t, err)
			before, after := buildGeneratedTopology(t, result, "topology.yaml"), buildGeneratedTopology(t, result,
				adopt.RegionExpansionFile)
			has := func(cluster string) bool {
				spec := objectSpec(after.statefulSets[cluster])
				return strings.Contains(mustMarshalJSON(t, []any{spec["volumeClaimTemplates"], spec["template"]}), `"`+c.field)
			}
			assert.Check(t, has("usw1") && !has("use1") && !has("euw1"))
			assert.Check(t, after.notesContain(c.field), after.notes)
			assert.Check(t, after.planRefusalCodes() == nil, after.planRefusalCodes())
			assert.DeepEqual(t, objectSpec(after.statefulSets["usw1"])["volumeClaimTemplates"],
				objectSpec(before.statefulSets["usw1"])["volumeClaimTemplates"])
		})
	}
}

func TestClassesAreKeptUnlessKnownToBeMissing(t *testing.T) {
	for kind, edits := range map[string][]string{
		"PriorityClass": addToPodSpec("priorityClassName: gold"), "RuntimeClass": addToPodSpec("runtimeClassName: gold"),
		"VolumeAttributesClass": addToPVCSpec("volumeAttributesClassName: gold"), "StorageClass": addToPVCSpec("storageClassName: gold"),
	} {
		m := newExpansionFixture(t, etcdScriptManifest, edits...)
		m.Into[0].HasClass = map[adopt.ClassRef]bool{{Kind: kind, Name: "gold"}: true}
		m.Into[0].Resources.StorageClasses = append(m.Into[0].Resources.StorageClasses, regions.StorageClass{Name: "gold"})
		if kind == "StorageClass" {
			m.Into[1].Resources.Forbidden = []string{"storage classes"}
		}
		a := m.mustExpand(t)
		for cluster, noted := range map[string]bool{"use1": false, "euw1": true} {
			assert.Check(t, strings.Contains(mustMarshalJSON(t, a.statefulSets[cluster]), `"gold"`), "%s in %s", kind, cluster)
			assert.Equal(t, a.findNote(cluster, kind) != "", noted, "%s in %s: %q", kind, cluster, a.notes)
		}
	}
}

// findNote returns the note about a cluster that mentions a word.
func (a adoptionResult) findNote(cluster, word string) string {
	for _, note := range a.notes {
		if strings.HasPrefix(note, cluster) && strings.Contains(note, word) {
			return note
		}
	}
	return ""
}

func TestBetaAnnotationOverridesStorageClassName(t *testing.T) {
	m := newExpansionFixture(t, etcdScriptManifest, slices.Concat(addPVCAnnotation(betaStorageClassAnnotation+": gp2"),
		addToPVCSpec("storageClassName: ignored"))...)
	m.Into[0].Resources.StorageClasses = []regions.StorageClass{{Name: "gp2"}, {Name: "ignored"}}
	a := m.mustExpand(t)
	for cluster, class := range map[string]string{"usw1": "gp2", "use1": "gp2", "euw1": "standard"} {
		assert.Equal(t, regions.VolumeTemplatesOf(a.statefulSets[cluster])[0].Class, class, cluster)
	}
}

// A field that only one source cluster has is not in the base, so a patch that removed it would not apply.
func TestSettingOfOneSourceClusterNeedsNoPatch(t *testing.T) {
	m := newExpansionFixture(t, cockroachVendorManifest, "      accessModes:", "      dataSource: "+snapshotRefYAML+"\n      accessModes:")
	m.Into[0].Objects = newExpansionFixture(t, cockroachVendorManifest).sources[0].Objects
	m.sources, m.Into = append(m.sources, m.Into[0]), m.Into[1:]
	a := m.mustExpand(t)
	assert.Check(t, strings.Contains(mustMarshalJSON(t, a.statefulSets["usw1"]), "tuesday") && !strings.Contains(mustMarshalJSON(t,
		a.statefulSets["euw1"]), "tuesday"))
}

func TestEnvironmentDependenciesAreNoted(t *testing.T) {
	for name, line := range map[string]string{
		"hostAliases":           "hostAliases: [{ip: 192.0.2.1, hostnames: [a]}]",
		"dnsConfig.nameservers": "dnsConfig: {nameservers: [192.0.2.1]}",
		"nfs volume backups":    "volumes: [{name: backups, nfs: {server: a, path: /}}]",
		"csi volume keys":       "volumes: [{name: keys, csi: {driver: secrets-store.csi.k8s.io}}]",
		"seccompProfile db":     "securityContext: {seccompProfile: {type: Localhost, localhostProfile: db}}",
	} {
		a := newExpansionFixture(t, etcdScriptManifest, addToPodSpec(line)...).mustExpand(t)
		assert.Check(t, a.notesContain(name), "%s: %q", name, a.notes)
	}
}

func newExpansionWithPDB(t *testing.T, setting string) expansionFixture {
	t.Helper()
	return newExpansionFixture(t, etcdScriptManifest, "---\n", "---\n{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: "+
		"{name: etcd}, "+
		"spec: {selector: {matchLabels: {app: etcd}}, "+setting+"}}\n---\n")
}

func (a adoptionResult) pdbSettings(t *testing.T, cluster string) string {
	t.Helper()
	spec := objectSpec(a.objectOfKind(cluster, "PodDisruptionBudget"))
	return mustMarshalJSON(t, []any{spec["minAvailable"], spec["maxUnavailable"]})
}

func TestDrainBlockingPDBsAreRelaxed(t *testing.T) {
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
		m := newExpansionWithPDB(t, c.setting)
		m.Replicas = map[string]int{"usw1": 3, "use1": c.replicas, "euw1": c.replicas}
		a := m.mustExpand(t)
		assert.Check(t, a.pdbSettings(t, "usw1") == c.source && a.pdbSettings(t, "use1") == c.added, "%v: %s", c, a.pdbSettings(t, "use1"))
		assert.Check(t, a.notesContain("PodDisruptionBudget") == c.noted, "%v: %q", c, a.notes)
	}
}

func TestSuggestedPatchFixesSourcePDB(t *testing.T) {
	m := newExpansionWithPDB(t, "minAvailable: 2")
	result, err := adopt.GenerateFiles(m.sources, m.Options)
	assert.NilError(t, err)
	a := buildGeneratedTopology(t, result, adopt.RegionExpansionFile)
	assert.Equal(t, a.pdbSettings(t, "usw1"), "[2,null]")
	patch := regexp.MustCompile(`patches: .*`).FindString(a.findNote("usw1", "PodDisruptionBudget"))
	const entry = "context: usw1\n"
	patched := strings.Replace(string(result.Files[adopt.RegionExpansionFile]), entry, entry+"          "+patch+"\n", 1)
	result.Files[adopt.RegionExpansionFile] = []byte(patched)
	assert.Equal(t, buildGeneratedTopology(t, result, adopt.RegionExpansionFile).pdbSettings(t, "usw1"), "[null,1]")
}

func TestIndexedPatchesTestTheContainerName(t *testing.T) {
	result, err := adopt.GenerateFiles(newLiveClusters(t), adopt.Options{Zone: "bank.example.com"})
	assert.NilError(t, err)
	const test = "- op: test\n  path: /spec/template/spec/containers/0/name\n  value: db\n"
	patch := result.Files["base/clusters/use1/patch-statefulset-db.yaml"]
	before, _, found := strings.Cut(string(patch), test)
	assert.Assert(t, found && !strings.Contains(before, "op:"), string(patch))
}
