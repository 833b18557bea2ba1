package cli

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"gotest.tools/v3/assert"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dbconfig"
)

var (
	// inputFields describe the user's clusters, images and manifests, so they can have no default.
	inputFields = regexp.MustCompile(`^\.(profile|base|identity|image|storage\.(size|className)|resources\.requests\..*|` +
		`sidecars\.\w+\.image|dns\.(zone|publish\.serve\.inCluster\.(image|forwarder))|` +
		`regions\.(name|clusters\.(name|replicas|replicaIDBase|zones|podCIDRs|dnsServers)))$`)
	// optInFields are off if omitted, for the reasons in docs/guides/planning.md.
	optInFields = regexp.MustCompile(`^\.(evictionWebhook|monitor|schedules|podSecurity)\b`)
	// tuningFields add features, or tune performance. Do not list a field that protects data or access: change its default.
	tuningFields = regexp.MustCompile(`^\.(databases|roles|endpoints\.(image|threads)|sidecars\.\w+\.storage|preferredLeaderRegions|` +
		`rollout\.order|parameters\.(shared_buffers|effective_cache_size|maintenance_work_mem|(min|max)_wal_size))\b`)
)

// A field that init writes, and that is in none of the lists above, fails this test: either it repeats a default, or a topology without it
// is less safe.
func TestSmallestTopologyIsAsSafeAsInits(t *testing.T) {
	t.Parallel()
	for _, profile := range profiles.Names() {
		t.Run(profile, func(t *testing.T) {
			t.Parallel()
			cmd := exec.Command("quorate", "init", "--example", profile)
			cmd.Dir = t.TempDir()
			output, err := cmd.CombinedOutput()
			assert.NilError(t, err, "%s", output)
			smallest := loadWithFields(t, cmd.Dir, inputFields.MatchString)
			generated := loadWithFields(t, cmd.Dir, func(path string) bool {
				return !optInFields.MatchString(path) && !tuningFields.MatchString(path)
			})
			assert.DeepEqual(t, smallest.Desired, generated.Desired)
			assert.DeepEqual(t, dbconfig.DesiredOf(smallest.Topology), dbconfig.DesiredOf(generated.Topology))
			// This covers what only plans use, such as the effective survival goals and scale-in protection.
			assert.DeepEqual(t, smallest.Topology.Spec, generated.Topology.Spec)
		})
	}
}

// loadWithFields loads the directory's topology with only the selected fields of its spec.
func loadWithFields(t *testing.T, dir string, isSelected func(path string) bool) *session.Deployment {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "topology.yaml"))
	assert.NilError(t, err)
	var topology map[string]any
	assert.NilError(t, yaml.Unmarshal(text, &topology))
	deleteOtherFields(topology["spec"], "", isSelected)
	text, err = yaml.Marshal(topology)
	assert.NilError(t, err)
	file := filepath.Join(dir, "selected.yaml")
	assert.NilError(t, os.WriteFile(file, text, 0o600))
	d, err := (&session.Session{File: file, Env: os.Getenv}).LoadDeployment(t.Context())
	assert.NilError(t, err)
	return d
}

// deleteOtherFields reports whether nothing is left of the value. Paths have no list indexes.
func deleteOtherFields(value any, path string, isSelected func(string) bool) (isEmpty bool) {
	switch value := value.(type) {
	case map[string]any:
		maps.DeleteFunc(value, func(key string, field any) bool { return deleteOtherFields(field, path+"."+key, isSelected) })
		return len(value) == 0
	case []any:
		return len(lists.Filter(value, func(item any) bool { return !deleteOtherFields(item, path, isSelected) })) == 0
	}
	return !isSelected(path)
}
