package session

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/regions"
)

// kubeconfigWithoutEurope has no context for euw1. The other contexts are never contacted.
const kubeconfigWithoutEurope = `apiVersion: v1
kind: Config
clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}]
users: [{name: u, user: {token: t}}]
contexts: [{name: use1, context: {cluster: c, user: u}}, {name: usw1, context: {cluster: c, user: u}}]
`

// newClustersWithRemovedRegion returns the clusters of a topology whose last region was deleted, and their observations.
func newClustersWithRemovedRegion(t *testing.T) (*Clusters, []planner.Observation) {
	t.Helper()
	previous, err := os.ReadFile(filepath.Join("testdata", "rights", "builtin.yaml"))
	assert.NilError(t, err)
	text, _, _ := strings.Cut(string(previous), "    - {name: europe-west1")
	s := &Session{
		File: filepath.Join(t.TempDir(), "topology.yaml"), Kubeconfig: filepath.Join(t.TempDir(), "kubeconfig"), Now: time.Now,
		Env: func(string) string { return "" }, Log: slog.New(slog.DiscardHandler), Narration: io.Discard,
	}
	assert.NilError(t, os.WriteFile(s.File, []byte(text), 0o600))
	assert.NilError(t, os.WriteFile(s.Kubeconfig, []byte(kubeconfigWithoutEurope), 0o600))
	w, err := s.OpenClusters(t.Context())
	assert.NilError(t, err)
	topologies, err := regions.TopologyHistory("").WithTopology(string(previous))
	assert.NilError(t, err)
	var observed []planner.Observation
	for _, name := range w.ClusterNames() {
		observed = append(observed, planner.Observation{Cluster: name, State: regions.ClusterState{
			Cluster: name, UID: name, Stored: regions.StateConfigMap{
				Exists: true, Topologies: topologies, Clusters: map[string]string{"use1": "use1", "usw1": "usw1", "euw1": "euw1"},
			},
		}})
	}
	return w, observed
}

// Such a cluster keeps its DNS records.
func TestRemovedClusterWithoutContextIsUnreachable(t *testing.T) {
	t.Parallel()
	w, remaining := newClustersWithRemovedRegion(t)
	file := w.Deployment
	observed, err := w.observeRemovedClusters(t.Context(), remaining)
	assert.NilError(t, err)
	assert.Equal(t, len(observed), 2, "clusters being removed were not requested")

	IncludeRemovedClusters(w)
	observed, err = w.observeRemovedClusters(t.Context(), remaining)
	assert.NilError(t, err)
	assert.DeepEqual(t, w.ClusterNames(), []string{"use1", "usw1", "euw1"})
	assert.DeepEqual(t, planner.ReachableClusters(observed), []string{"use1", "usw1"})
	assert.Assert(t, strings.Contains(observed[2].Unreachable, "no such context"), observed[2].Unreachable)
	assert.DeepEqual(t, w.GoverningServices("euw1"), w.GoverningServices("use1"))
	assert.Assert(t, w.Desired["euw1"] == nil && len(file.ClusterNames()) == 2)
	_, err = w.DeploymentDNS().NewServer(t.Context(), nil, w.ClusterNames())
	assert.NilError(t, err)

	for i := range remaining {
		remaining[i].State.Stored.ForgetCluster("euw1")
	}
	unfreeze := w.removedClusters.freeze()
	_, err = w.observeRemovedClusters(t.Context(), remaining)
	assert.Assert(t, err == nil && len(w.ClusterNames()) == 3, "the topology of a run must not change")
	unfreeze()
	observed, err = w.observeRemovedClusters(t.Context(), remaining)
	assert.Assert(t, err == nil && len(observed) == 2 && len(w.ClusterNames()) == 2 && len(w.ByName) == 2)

	w.PartialInput.ExcludedRegions = []string{"europe-west1"}
	assert.Assert(t, w.ValidateExcludedRegions(observed) == nil && len(w.PartialInput.ExcludedRegions) == 0,
		"the same command can be re-run")
	w.PartialInput.ExcludedRegions = []string{"europe-west2"}
	assert.Assert(t, w.ValidateExcludedRegions(observed) != nil)
}

func TestDocumentedPermissionsSufficeForClusterRemoval(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"builtin", "cert-manager"} {
		s := &Session{File: filepath.Join("testdata", "rights", name+".yaml"), Env: func(string) string { return "" }}
		d, err := s.LoadDeployment(t.Context())
		assert.NilError(t, err)
		cluster, _ := d.Topology.ClusterByName("use1")
		target := withStateConfigMap(d.PermissionContext(cluster))
		granted := access.PermissionsOf(slices.Concat(access.Requirements(access.Apply, target), access.Requirements(access.DestroyData,
			target)))
		for _, object := range target.Objects {
			target.Owned = append(target.Owned, planner.RefOf(object))
		}
		target.Objects, target.IsBeingRemoved, target.KeepsCA = nil, true, false
		needs := access.Requirements(access.Apply, target)
		assert.Assert(t, slices.ContainsFunc(needs, func(n access.Requirement) bool {
			return n.Verb == "delete" &&
				n.Resource == "statefulsets"
		}))
		for _, need := range needs {
			assert.Assert(t, slices.Contains(granted, need.Permission), "%s: %+v", name, need)
		}
	}
}
