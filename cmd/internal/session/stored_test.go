package session

import (
	"compress/gzip"
	"io"
	"os"
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
	"k8s.io/apimachinery/pkg/util/json"

	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func readCompressed(t *testing.T, name string) []byte {
	t.Helper()
	file, err := os.Open(name)
	assert.NilError(t, err)
	defer func() { _ = file.Close() }()
	content, err := gzip.NewReader(file)
	assert.NilError(t, err)
	data, err := io.ReadAll(content)
	assert.NilError(t, err)
	return data
}

// With the defaults that they were installed with, PostgreSQL deployments keep their pod templates (see testdata/stored/README.md).
func TestStoredPostgresDeployments(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() // loading a topology in place looks for .git, whose modification time then invalidates Go's test cache
	assert.NilError(t, os.CopyFS(dir, os.DirFS("testdata/stored")))
	for _, commit := range []string{"7c8976ed", "1fcec4ee", "ae066ec9"} {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			name := filepath.Join(dir, commit)
			d, err := (&Session{File: name + ".yaml", Env: func(string) string { return "" }}).LoadDeployment(t.Context())
			assert.NilError(t, err)
			values := planner.EarlierValues(d.Topology)[1]
			values[regions.SettingForwarderLimits] = regions.ForwarderLimitsDisabled
			d, err = d.withInstalledValues(values)
			assert.NilError(t, err)

			var released []map[string]any
			assert.NilError(t, json.Unmarshal(readCompressed(t, name+".built.json.gz"), &released))
			for kind, object := range map[string]string{
				"StatefulSet": d.Topology.Metadata.Name, "Deployment": regions.DNSServerName(d.Topology.Metadata.Name),
			} {
				want := manifest.FindObject(released, kind, object)["spec"]
				assert.Assert(t, want != nil, kind)
				assert.DeepEqual(t, manifest.FindObject(d.Desired["eu1"], kind, object)["spec"], want)
			}

			saved, err := planner.DecodeSaved(readCompressed(t, name+".plan.json.gz"))
			assert.NilError(t, err)
			assert.Assert(t, saved.Summary.Disruptive > 0)
			assert.Assert(t, cmp.Len(saved.OfflineDrift(d.OfflinePlanInput()), 0))
		})
	}
}
