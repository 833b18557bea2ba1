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

// twoContexts has no context for euw1. The other contexts are never contacted.
const twoContexts = `apiVersion: v1
kind: Config
clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}]
users: [{name: u, user: {token: t}}]
contexts: [{name: use1, context: {cluster: c, user: u}}, {name: usw1, context: {cluster: c, user: u}}]
`

// withoutEurope returns the clusters of a topology whose last region was deleted, and their observations.
func withoutEurope(t *testing.T) (*Clusters, []planner.Observation) {
	t.Helper()
	former, err := os.ReadFile(filepath.Join("testdata", "rights", "builtin.yaml"))
	assert.NilError(t, err)
	text, _, _ := strings.Cut(string(former), "    - {name: europe-west1")
	s := &Session{
		File: filepath.Join(t.TempDir(), "topology.yaml"), Kubeconfig: filepath.Join(t.TempDir(), "kubeconfig"), Now: time.Now,
		Env: func(string) string { return "" }, Log: slog.New(slog.DiscardHandler), Narration: io.Discard,
	}
	assert.NilError(t, os.WriteFile(s.File, []byte(text), 0o600))
	assert.NilError(t, os.WriteFile(s.Kubeconfig, []byte(twoContexts), 0o600))
	w, err := s.Open(t.Context())
	assert.NilError(t, err)
	kept, err := regions.Topologies("").With(string(former))
	assert.NilError(t, err)
	var observed []planner.Observation
	for _, name := range w.Names() {
		observed = append(observed, planner.Observation{Cluster: name, State: regions.ClusterState{
			Cluster: name, UID: name, Record: regions.Record{
				Exists: true, Topologies: kept, Clusters: map[string]string{"use1": "use1", "usw1": "usw1", "euw1": "euw1"},
			},
		}})
	}
	return w, observed
}

// Such a cluster keeps its DNS records.
func TestLeaverWithoutAContext(t *testing.T) {
	t.Parallel()
	w, staying := withoutEurope(t)
	file := w.Deployment
	observed, err := w.observeLeavers(t.Context(), staying)
	assert.NilError(t, err)
	assert.Equal(t, len(observed), 2, "clusters being removed were not requested")

	SeeLeavers(w)
	observed, err = w.observeLeavers(t.Context(), staying)
	assert.NilError(t, err)
	assert.DeepEqual(t, w.Names(), []string{"use1", "usw1", "euw1"})
	assert.DeepEqual(t, planner.Answering(observed), []string{"use1", "usw1"})
	assert.Assert(t, strings.Contains(observed[2].Unreachable, "no such context"), observed[2].Unreachable)
	assert.DeepEqual(t, w.Services("euw1"), w.Services("use1"))
	assert.Assert(t, w.Desired["euw1"] == nil && len(file.Names()) == 2)
	_, err = w.Zone().Server(t.Context(), nil, w.Names())
	assert.NilError(t, err)

	for i := range staying {
		staying[i].State.Record.Forget("euw1")
	}
	end := w.leavers.hold()
	_, err = w.observeLeavers(t.Context(), staying)
	assert.Assert(t, err == nil && len(w.Names()) == 3, "the topology of a run must not change")
	end()
	observed, err = w.observeLeavers(t.Context(), staying)
	assert.Assert(t, err == nil && len(observed) == 2 && len(w.Names()) == 2 && len(w.ByName) == 2)

	w.Given.Without = []string{"europe-west1"}
	assert.Assert(t, w.CheckWithout(observed) == nil && len(w.Given.Without) == 0, "the same command can be re-run")
	w.Given.Without = []string{"europe-west2"}
	assert.Assert(t, w.CheckWithout(observed) != nil)
}

func TestRightsInALeavingCluster(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"builtin", "cert-manager"} {
		s := &Session{File: filepath.Join("testdata", "rights", name+".yaml"), Env: func(string) string { return "" }}
		d, err := s.Load(t.Context())
		assert.NilError(t, err)
		cluster, _ := d.Topology.ClusterByName("use1")
		site := recorded(d.Site(cluster))
		given := access.Rights(slices.Concat(access.Needs(access.Apply, site), access.Needs(access.DestroyData, site)))
		for _, object := range site.Objects {
			site.Owned = append(site.Owned, planner.RefOf(object))
		}
		site.Objects, site.Leaves, site.KeepsCA = nil, true, false
		needs := access.Needs(access.Apply, site)
		assert.Assert(t, slices.ContainsFunc(needs, func(n access.Need) bool { return n.Verb == "delete" && n.Resource == "statefulsets" }))
		for _, need := range needs {
			assert.Assert(t, slices.Contains(given, need.Right), "%s: %+v", name, need)
		}
	}
}
