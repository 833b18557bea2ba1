package session

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const allFeaturesDir = "../../../kustomize/testdata/all-features"

func allFeaturesTopology(t *testing.T, profile string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(allFeaturesDir, profile+".yaml"))
	assert.NilError(t, err)
	return string(data)
}

// The test fails at three quarters of the limit, which leaves time for a new design (docs/decisions/postgresql.md).
func TestBuiltinOverlaysFitClientSideApply(t *testing.T) {
	for _, profile := range profiles.All() {
		parsed, err := ParseTopology([]byte(allFeaturesTopology(t, profile.Name)), filepath.Join(allFeaturesDir, profile.Name+".yaml"))
		assert.NilError(t, err)
		d, err := (&Session{}).BuildDeployment(parsed)
		assert.NilError(t, err)
		largest := 0
		for cluster, objects := range d.Desired {
			for _, object := range objects {
				size := manifest.ClientSideApplyBytes(object)
				assert.Check(t, size <= manifest.MaxAnnotationBytes*3/4, "%s in %s needs %d bytes", planner.RefOf(object), cluster, size)
				largest = max(largest, size)
			}
		}
		assert.Assert(t, largest > 0)
		t.Logf("%s: at most %d of %d bytes", profile.Name, largest, manifest.MaxAnnotationBytes)
	}
}

func TestTooLargeObjectIsOnlyAWarning(t *testing.T) {
	object := func(kind, metadata, field, value string) string {
		return fmt.Sprintf("apiVersion: v1\nkind: %s\nmetadata: {name: large%s}\n%s: {key: %q}\n", kind, metadata, field, value)
	}
	letters := func(kib int) string { return strings.Repeat("A", kib<<10) }
	custom := func(kib int) string {
		return strings.Replace(object("Rules", "", "spec", letters(kib)), "v1", "example.com/v1", 1)
	}
	const clientSide = "client-side apply"
	for name, c := range map[string]struct{ object, limit string }{
		"below the limit":          {object("ConfigMap", "", "data", letters(255)), ""},
		"text":                     {object("ConfigMap", "", "data", letters(256)), clientSide},
		"text that JSON escapes":   {object("ConfigMap", "", "data", strings.Repeat("<", 44<<10)), clientSide},
		"1 MiB that JSON escapes":  {object("ConfigMap", "", "data", strings.Repeat("<", 1<<20)), clientSide},
		"base64 of less than 1MiB": {object("ConfigMap", "", "binaryData", letters(1300)), clientSide},
		"an annotation, twice":     {object("ConfigMap", ", annotations: {a: "+letters(129)+"}", "data", ""), clientSide},
		"a custom resource":        {custom(300), clientSide},
		"ConfigMap over 1 MiB":     {object("ConfigMap", "", "data", letters(1025)), "data"},
		"Secret over 1 MiB":        {object("Secret", "", "stringData", letters(1025)), "data"},
		"annotations":              {object("ConfigMap", ", annotations: {a: "+letters(256)+"}", "data", ""), "annotations"},
		"too large for etcd":       {custom(1600), "object"},
	} {
		t.Run(name, func(t *testing.T) {
			d := mustBuildDeployment(t, storeTopology, storeFiles("base/extra.yaml", c.object)...)
			warnings := lists.Filter(d.Problems, func(p regions.Problem) bool { return p.Code == "object-too-large" })
			if c.limit == "" {
				assert.Equal(t, len(warnings), 0)
				return
			}
			assert.Assert(t, len(warnings) == 1 && warnings[0].Severity == regions.SeverityWarning && warnings[0].Path == "spec.base")
			findings := manifest.Check(d.Topology, d.Topology.OrderedClusters()[0], d.Desired["one"])
			isExpected := func(f manifest.Finding) bool { return f.Name == "large" && f.Subject == c.limit }
			assert.Assert(t, slices.ContainsFunc(findings, isExpected))
			assertRefusals(t, installationPlan(d))
		})
	}
}

func TestPatchesReplacePackedScripts(t *testing.T) {
	const name = "full-postgres-scripts"
	d := mustBuildDeployment(t, allFeaturesTopology(t, "postgres")+`  components: [./mine]
  patches:
    - target: {kind: ConfigMap, name: `+name+`}
      patch: |
        - {op: replace, path: /data/patches.py, value: replaced}
        - {op: remove, path: /data/imports.py}
        - {op: move, from: /data/wal.py, path: /data/original.py}
    - patch: "{apiVersion: v1, kind: ConfigMap, metadata: {name: `+name+`}, data: {health.py: merged}}"
`, "mine/restore.py", "generated", "mine/kustomization.yaml", "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n"+
		"configMapGenerator: [{name: "+name+", behavior: merge, files: [restore.py], options: {disableNameSuffixHash: true}}]\n")
	files, err := scripts.FilesOf(scripts.Find(d.Topology, d.Profile.Scripts, d.Desired["use1"])).Unpacked()
	assert.NilError(t, err)
	assert.DeepEqual(t, []string{files["patches.py"], files["imports.py"], files["health.py"], files["restore.py"]},
		[]string{"replaced", "", "merged", "generated"})
	assert.Assert(t, strings.Contains(files["original.py"], "def pgbackrest("))
	for _, script := range d.Profile.Upgrade.ImageCheck.Scripts {
		assert.Check(t, files[script] != "" && !strings.Contains(files[script], "_packed"), script)
	}
}

func TestEditedScriptOfCopiedBaseIsUsed(t *testing.T) {
	var files []string
	for name, data := range mustBuildDeployment(t, allFeaturesTopology(t, "postgres")).Rendering.Files {
		if strings.HasPrefix(name, "base/") {
			files = append(files, name, string(data))
		}
	}
	topology := strings.NewReplacer("./profile", "generic", "{name: db}", "{name: full-postgres}", "  image: db:v1.2.0\n", "").
		Replace(storeTopology)
	d := mustBuildDeployment(t, topology, append(files, "base/restore.py", "edited")...)
	got := scripts.FilesOf(manifest.FindObject(d.Desired["one"], "ConfigMap", "full-postgres-scripts"))
	assert.Equal(t, got["restore.py"], "edited")
	assert.Assert(t, scripts.IsStub("health.py", got["health.py"]))
}
