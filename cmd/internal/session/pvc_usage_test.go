package session

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// kubeletSummaryJSON has the relevant fields of a kubelet's summary (k8s.io/kubelet/pkg/apis/stats/v1alpha1), and a PVC of the same name in
// another namespace.
const kubeletSummaryJSON = `{"node":{"nodeName":"n0"},"pods":[
 {"volume":[{"name":"tmp","capacityBytes":10,"availableBytes":0},
  {"name":"data","capacityBytes":1000,"availableBytes":150,"usedBytes":800,"pvcRef":{"name":"data-bank-1","namespace":"bank"}},
  {"name":"raw","pvcRef":{"name":"data-bank-0","namespace":"bank"}}]},
 {"volume":[{"name":"data","capacityBytes":1000,"availableBytes":0,"pvcRef":{"name":"data-bank-1","namespace":"other"}}]}]}`

// newClusterWithFakeKubelets returns one cluster with two running replicas per node, in which exec is forbidden.
func newClusterWithFakeKubelets(t *testing.T, nodes int, kubelet http.HandlerFunc) (*Clusters, []planner.Observation, *atomic.Int64) {
	t.Helper()
	var requests atomic.Int64
	pods := newFakeExecServer(t, nil).Config.Handler
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/exec") {
			pods.ServeHTTP(w, r)
			return
		}
		requests.Add(1)
		kubelet(w, r)
	}))
	t.Cleanup(server.Close)
	state := regions.ClusterState{Cluster: "one"}
	state.Stored.Database.ClusterID = "known"
	for n := range 2 * nodes {
		id := regions.ReplicaID{Cluster: "one", Pool: "bank", Ordinal: n}
		state.Pods = append(state.Pods, regions.PodState{ID: id, Phase: "Running", Ready: true, Node: fmt.Sprint("n", n/2)})
		state.PVCs = append(state.PVCs, regions.PVCState{Name: "data-" + id.Pod()})
	}
	return newClustersForServer(t, server), []planner.Observation{{Cluster: "one", State: state}}, &requests
}

func TestKubeletResponsesAreCached(t *testing.T) {
	t.Parallel()
	w, observed, requests := newClusterWithFakeKubelets(t, 3, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/api/v1/nodes/n0/proxy/stats/summary" {
			w.Header().Set("Retry-After", "0")
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		_, _ = io.WriteString(w, kubeletSummaryJSON)
	})
	observed[0].State.Nodes = []regions.NodeState{{Name: "n0", Ready: true}, {Name: "n2"}}
	now := time.Now()
	w.Now = func() time.Time { return now }
	for _, step := range []struct {
		after    time.Duration
		requests int64
	}{{0, 2}, {time.Second, 2}, {kubeletCacheTTL, 4}} {
		now = now.Add(step.after)
		assert.DeepEqual(t, w.QueryDiskUsage(t.Context(), observed).Disks, []diskusage.ReplicaUsage{
			{ID: observed[0].State.Pods[1].ID, PVC: "data-bank-1", Used: 850, Capacity: 1000, Percent: 85},
		})
		assert.Equal(t, requests.Load(), step.requests)
	}
}

func TestDiskUsageIsUnknownWithoutPermissions(t *testing.T) {
	t.Parallel()
	w, observed, requests := newClusterWithFakeKubelets(t, 100, func(w http.ResponseWriter,
		_ *http.Request,
	) {
		w.WriteHeader(http.StatusForbidden)
	})
	r := w.QueryDiskUsage(t.Context(), observed)
	assert.Assert(t, len(r.Disks) == 0 && len(r.Unknown) == 1 && len(r.Unknown[0].Replicas) == 200, "%+v", r)
	assert.Assert(t, strings.Contains(r.Unknown[0].Reason, "pods/exec") && strings.Contains(r.Unknown[0].Reason, "nodes/proxy"),
		r.Unknown[0].Reason)
	assert.Assert(t, requests.Load() <= maxConcurrentKubeletQueries, requests.Load())
}

// A bad response does not block the query, and redirects are not followed.
func TestBadKubeletResponsesAreTolerated(t *testing.T) {
	t.Parallel()
	for name, kubelet := range map[string]http.HandlerFunc{
		"never": func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"too much": func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, strings.Repeat(" ", 8<<20)+kubeletSummaryJSON)
		},
		"no JSON":  func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<html>") },
		"redirect": func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, "/elsewhere", http.StatusFound) },
	} {
		w, observed, requests := newClusterWithFakeKubelets(t, 1, kubelet)
		began := time.Now()
		r := w.QueryDiskUsage(t.Context(), observed)
		assert.Check(t, len(r.Disks) == 0 && len(r.Unknown) == 1 && requests.Load() == 1, "%s: %+v", name, r)
		assert.Check(t, time.Since(began) < 4*kubeletTimeout, name)
	}
}
