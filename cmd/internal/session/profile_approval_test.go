package session

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

const directoryProfileYAML = `apiVersion: quorate.dev/v1alpha1
kind: Profile
name: mydb
model: quorum-group
client: {argv: [mydb-cli]}
hooks:
  healthCheck:
    tables:
      - {name: ping, runOn: everyReplica, argv: [mydb-cli, ping]}
      - {name: health, runOn: everyReplica, http: {port: 8080, path: /healthz}}
`

const directoryProfileTopologyYAML = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: ./mydb
  base: ./base
  dns: {zone: db.example.com}
  regions:
    - {name: r1, clusters: [{name: approved, namespace: approved, replicas: 1}]}
    - {name: r2, clusters: [{name: outdated, namespace: outdated, replicas: 1}]}
    - {name: r3, clusters: [{name: empty, namespace: empty, replicas: 1}]}
`

const directoryProfileBaseYAML = `apiVersion: v1
kind: Service
metadata: {name: db}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: db}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: db, image: "mydb:1"}]}
`

// guardedClusters are three clusters on one API server, each in the namespace of its name. Only "approved" records the profile's digest.
type guardedClusters struct {
	*Clusters
	mu          sync.Mutex
	podRequests map[string]int // exec and port-forward requests, by cluster
}

func newGuardedClusters(t *testing.T) *guardedClusters {
	t.Helper()
	d, err := buildDeployment(t, directoryProfileTopologyYAML, "mydb/profile.yaml", directoryProfileYAML,
		"base/kustomization.yaml", "resources: [db.yaml]\n", "base/db.yaml", directoryProfileBaseYAML)
	assert.NilError(t, err)
	approvals := map[string]*regions.ProfileApproval{
		"approved": regions.NewProfileApproval(d.Topology.ProfileSource),
		"outdated": regions.NewProfileApproval(&profiles.Source{Digest: "sha256:0123"}),
	}
	g := &guardedClusters{podRequests: map[string]int{}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		namespace, resource, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/api/v1/namespaces/"), "/")
		if strings.HasSuffix(resource, "/exec") || strings.HasSuffix(resource, "/portforward") {
			g.mu.Lock()
			defer g.mu.Unlock()
			g.podRequests[namespace]++
		}
		if resource != "configmaps/quorate-db" || approvals[namespace] == nil {
			http.NotFound(w, r)
			return
		}
		text, _ := json.Marshal(approvals[namespace])
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{
			"apiVersion": "v1", "kind": "ConfigMap", "data": map[string]any{"profile.json": string(text)},
		})
	}))
	t.Cleanup(server.Close)
	config, kubeconfig := clientcmdapi.NewConfig(), filepath.Join(t.TempDir(), "kubeconfig")
	for _, name := range d.ClusterNames() {
		config.Clusters[name], config.AuthInfos[name] = &clientcmdapi.Cluster{Server: server.URL}, &clientcmdapi.AuthInfo{}
		config.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: name}
	}
	assert.NilError(t, clientcmd.WriteToFile(*config, kubeconfig))
	s := &Session{Kubeconfig: kubeconfig, Now: time.Now, Log: slog.New(slog.DiscardHandler), Narration: io.Discard}
	g.Clusters, err = s.createClusterClients(d)
	assert.NilError(t, err)
	return g
}

// countCommandsSent tries a command, an HTTP check and the client in a cluster, and returns how many of them reached the API server.
func (g *guardedClusters) countCommandsSent(t *testing.T, cluster string) (sent int) {
	t.Helper()
	id, tables := regions.ReplicaID{Cluster: cluster, Pool: "db"}, g.Profile.Hooks.HealthCheck.Tables
	for _, send := range []func() error{
		func() error {
			_, err := (PodsPort{g.Clusters}).Exec(t.Context(), id, tables[0].Command("", 0))
			return err
		},
		func() error {
			_, err := (PodsPort{g.Clusters}).Exec(t.Context(), id, tables[1].Command("", 0))
			return err
		},
		func() error {
			streams := kube.Streams{Out: io.Discard, Err: io.Discard}
			_, err := g.RunDatabaseClient(t.Context(), ExecTarget{ID: id, Profile: g.Profile}, nil, streams)
			return err
		},
	} {
		err := send()
		g.mu.Lock()
		requests := g.podRequests[cluster]
		clear(g.podRequests)
		g.mu.Unlock()
		if requests > 0 {
			sent++
		} else {
			assert.ErrorIs(t, err, regions.ErrProfileNotApproved)
		}
	}
	return sent
}

func TestProfileCommandsRunOnlyWhereTheDigestIsRecorded(t *testing.T) {
	t.Parallel()
	g := newGuardedClusters(t)
	for cluster, want := range map[string]int{"approved": 3, "outdated": 0, "empty": 0} {
		assert.Equal(t, g.countCommandsSent(t, cluster), want, cluster)
	}
	assert.DeepEqual(t, g.PlanInput(nil).QueriesSkippedIn, []string{"empty", "outdated"})

	state := regions.ClusterState{
		Cluster: "outdated", StatefulSets: []regions.StatefulSetState{{Name: "db", Replicas: 1}},
		Pods: []regions.PodState{{ID: regions.ReplicaID{Cluster: "outdated", Pool: "db"}, Phase: "Running", Ready: true}},
	}
	state.Stored.Database.Installed = "run"
	observed := []planner.Observation{{Cluster: "outdated", State: state}}
	status := g.CollectStatusEvidence(t.Context(), observed)
	assert.Assert(t, status.IsHealthUnchecked() && len(status.HealthProblems) == 0, status.HealthProblems)
	assert.DeepEqual(t, g.ClustersWithoutProfileApproval(observed), []string{"outdated"})

	plan := &planner.Plan{Profile: &planner.ProfileView{ApproveIn: []string{"empty"}}, Refusals: []planner.Refusal{{}}}
	g.profileGuard.allowForRun(plan)
	assert.Equal(t, g.countCommandsSent(t, "empty"), 0)
	plan.Refusals = nil
	g.profileGuard.allowForRun(plan)
	assert.Equal(t, g.countCommandsSent(t, "empty"), 3)
	assert.Equal(t, g.countCommandsSent(t, "outdated"), 0)

	g.profileGuard.observe("approved", regions.StateConfigMap{}) // another profile was approved while `status --watch` runs
	assert.Equal(t, g.countCommandsSent(t, "approved"), 0)
}
