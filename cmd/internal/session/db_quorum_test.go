package session

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"gotest.tools/v3/assert"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

// newFakeExecServer returns an API server that supports only exec. Exec is forbidden in pods that are not in the map.
func newFakeExecServer(t *testing.T, stderrByPod map[string]string) *httptest.Server {
	t.Helper()
	upgrader := websocket.Upgrader{Subprotocols: []string{"v4.channel.k8s.io"}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		parts := strings.Split(r.URL.Path, "/")
		stderr, allowed := stderrByPod[parts[len(parts)-2]]
		if !allowed {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusForbidden)
			_, _ = io.WriteString(w,
				`{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Forbidden","code":403,"message":"pods \"x\" is forbidden: User \"y\" cannot create resource \"pods/exec\""}`)
			return
		}
		conn, err := upgrader.Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer func() { _ = conn.Close() }()
		status := map[string]any{"status": "Success"}
		if stderr != "" {
			status = map[string]any{
				"status": "Failure", "reason": "NonZeroExitCode",
				"details": map[string]any{"causes": []any{map[string]any{"reason": "ExitCode", "message": "1"}}},
			}
		}
		text, _ := json.Marshal(status)
		_ = conn.WriteMessage(websocket.BinaryMessage, append([]byte{2}, stderr...))
		_ = conn.WriteMessage(websocket.BinaryMessage, append([]byte{3}, text...))
		_ = conn.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""),
			time.Now().Add(time.Second))
	}))
	t.Cleanup(server.Close)
	return server
}

// newClustersForServer returns three clusters that share one API server.
func newClustersForServer(t *testing.T, server *httptest.Server) *Clusters {
	t.Helper()
	config, kubeconfig := clientcmdapi.NewConfig(), filepath.Join(t.TempDir(), "kubeconfig")
	contexts := map[string]string{}
	for _, name := range []string{"one", "two", "three"} {
		contexts[name] = name
		config.Clusters[name] = &clientcmdapi.Cluster{Server: server.URL}
		config.AuthInfos[name] = &clientcmdapi.AuthInfo{}
		config.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: name}
	}
	assert.NilError(t, clientcmd.WriteToFile(*config, kubeconfig))
	clusters, err := kube.Open(kubeconfig, contexts, kube.Options{Logger: slog.New(slog.DiscardHandler)})
	assert.NilError(t, err)
	topology, problems := load.Parse([]byte(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.1
  tls: {mode: disabled}
  dns: {zone: bank.example.com}
  regions:
    - {name: a, clusters: [{name: one, replicas: 3}]}
    - {name: b, clusters: [{name: two, replicas: 3}]}
    - {name: c, clusters: [{name: three, replicas: 3}]}
`), "topology.yaml")
	assert.Assert(t, topology != nil, "%v", problems)
	profile, err := kustomize.ProfileOf(topology)
	assert.NilError(t, err)
	return &Clusters{
		Deployment: &Deployment{Topology: topology, Profile: profile}, ByName: clusters,
		Scopes: map[string]kube.Scope{"one": {Namespace: "bank"}},
		Now:    time.Now, Log: slog.New(slog.DiscardHandler), Narration: io.Discard,
	}
}

// oneSurvivingCluster returns observations in which two of three clusters have lost everything except their PVCs.
func oneSurvivingCluster() []planner.Observation {
	survivor := regions.ClusterState{Cluster: "one", StatefulSets: []regions.StatefulSetState{{Name: "bank", Replicas: 3}}}
	survivor.Stored.Database.ClusterID = "known"
	for ordinal := range 3 {
		survivor.Pods = append(survivor.Pods, regions.PodState{
			ID: regions.ReplicaID{Cluster: "one", Pool: "bank", Ordinal: ordinal}, Phase: "Running",
		})
	}
	observed := []planner.Observation{{Cluster: "one", State: survivor}}
	for _, name := range []string{"two", "three"} {
		state := regions.ClusterState{
			Cluster: name, PVCs: []regions.PVCState{{Name: "data-bank-0"}, {Name: "data-bank-1"}, {Name: "data-bank-2"}},
		}
		observed = append(observed, planner.Observation{Cluster: name, State: state})
	}
	return observed
}

// A replica that cannot be queried is reported as a problem.
func TestQuorumIsQueriedOnEveryRunningReplica(t *testing.T) {
	t.Parallel()
	const none = "ERROR: query execution canceled due to statement timeout\nSQLSTATE: 57014"
	w, observed := newClustersForServer(t, newFakeExecServer(t, map[string]string{"bank-0": none, "bank-2": ""})), oneSurvivingCluster()
	got := w.CollectEvidence(t.Context(), observed, evidence.Quorum).Quorum
	assert.Equal(t, len(got), 3)
	assert.DeepEqual(t, got[0], dboutput.QuorumStatus{Replica: observed[0].State.Pods[0].ID})
	assert.Assert(t, !got[1].HasQuorumRead && got[1].Problem != "" && !strings.Contains(got[1].Problem, "--execute"), "%+v", got[1])
	assert.Assert(t, got[2].HasQuorumRead, "%+v", got[2])

	w.PartialInput.ReadOnly = true
	assert.Equal(t, len(w.CollectEvidence(t.Context(), observed, evidence.Quorum).Quorum), 0, "a read-only plan ran commands")
}
