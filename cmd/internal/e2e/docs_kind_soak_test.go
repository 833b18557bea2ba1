//go:build soak

package e2e

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions/load"
)

// Neither kind nor Docker runs here. The containers' TestFirstDeploymentScriptForKind tests cover the network and the installation.
func TestGuideScriptForKind(t *testing.T) {
	h := sharedSandbox(t, "kind", "--nodes-per-zone", "1") // the script relabels the nodes
	demo := subprocess.NewKindDemo(t, "../../..", h.kubeconfig, "use1", "euw1", "usw1")
	demo.MustExit(t, 2, "unknown")
	demo.MustExit(t, 0, "down")
	demo.MustExit(t, 0, "prepare")

	file := filepath.Join(demo.Dir, "topology.yaml")
	text, err := os.ReadFile(file)
	assert.NilError(t, err)
	topology, problems := load.Parse(text, file)
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	for cluster, region := range map[string]string{"usw1": "us-west1", "use1": "us-east1", "euw1": "europe-west1"} {
		assert.Equal(t, topology.RegionOf(cluster), region)
	}

	var subnets []string
	used := lists.SortedUnique(regexp.MustCompile(`quorate\.test/[\w-]+:[\w.-]*\w`).FindAllString(string(text), -1))
	for name, cluster := range demo.State(t).Clusters {
		subnets = append(subnets, cluster.PodSubnet, cluster.ServiceSubnet)
		assert.DeepEqual(t, slices.Sorted(maps.Keys(cluster.Images)), used)
		for _, image := range used {
			repository, tag, _ := strings.Cut(strings.TrimPrefix(image, "quorate.test/"), ":")
			assert.Equal(t, cluster.Images[image], map[string]string{
				"etcd": "gcr.io/etcd-development/etcd:" + tag, "haproxy": "haproxy:" + tag,
				"coredns": "coredns/coredns:" + strings.TrimPrefix(tag, "v"), "postgres-patroni": "Dockerfile with POSTGRES_VERSION=" + tag,
				"quorate": "application/vnd.oci.image.manifest.v1+json",
			}[repository], name)
		}
	}
	assert.Equal(t, len(used), 5)
	assert.Equal(t, len(lists.SortedUnique(subnets)), 6)

	text = append(text, "# edited\n"...)
	assert.NilError(t, os.WriteFile(file, text, 0o600))
	demo.MustExit(t, 0, "prepare")
	kept, err := os.ReadFile(file)
	assert.NilError(t, err)
	assert.Equal(t, string(kept), string(text))
	assert.Equal(t, demo.State(t).Created, 3)

	demo.MustExit(t, 0, "down")
	assert.Equal(t, len(demo.State(t).Clusters), 0)
	_, err = os.Stat(demo.Dir)
	assert.Assert(t, os.IsNotExist(err))
}
