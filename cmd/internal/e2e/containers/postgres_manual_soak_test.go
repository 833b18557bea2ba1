//go:build soak

package containers

import (
	"os/exec"
	"regexp"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/guides"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

func TestPostgresManualChanges(t *testing.T)    { followManual(t, guides.Changes()) }
func TestPostgresManualOperations(t *testing.T) { followManual(t, guides.Operations()) }

// followManual runs the first deployment and then the pages. Afterwards, the database must still have the first commit.
func followManual(t *testing.T, pages []guides.Page) {
	skipUnlessConfigured(t)
	example, err := subprocess.Output(exec.CommandContext(t.Context(), binaryPaths.quorate, "init", "--example", "postgres",
		"--output-file", "-"))
	assert.NilError(t, err)
	version := regexp.MustCompile(`image: \S+/quorate:(\S+)`).FindStringSubmatch(example)[1]
	d := startManualClusters(t, "quorate.test", version, 2)
	r := guides.NewRunner(t, guides.Sandbox{
		Quorate: binaryPaths.quorate, Kubeconfig: d.sandbox.kubeconfig, Clients: d.sandbox.clients, Database: "PostgreSQL", Pause: "1s",
		Replacements: []string{"registry.example.com", "quorate.test", "v1.0.0", version},
	})
	r.Run(t, guides.Page{Name: "first-deployment", Setup: "true", Irreversible: true, ExampleFiles: true, Replacements: []string{
		"--profile postgres", "--profile postgres --storage-class " + sizedStorageClass,
		// Before Kubernetes 1.35, the pods would be named after their availability zones.
		"--registry registry.example.com", "--registry quorate.test && sed -i 's/zone: statefulSetPerZone/zone: none/' topology.yaml",
	}})
	r.Run(t, pages...)
	for _, cluster := range d.clusters() {
		assert.Equal(t, d.mustRunInPod(cluster, "psql -U postgres -d app -Atc 'select count(*) from visits'"), "1", cluster)
	}
}
