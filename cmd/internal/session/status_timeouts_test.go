package session

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

const (
	forever = 24 * time.Hour
	// statusBudget is how much longer than usual a status may take during one failure.
	statusBudget = 3 * time.Second
)

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// WrapTransport replaces the network.
func (f roundTripFunc) WrapTransport(http.RoundTripper) http.RoundTripper { return f }

// fakeAPIServer serves an empty cluster.
type fakeAPIServer struct {
	credentials time.Duration // the time that the credential plugin takes for each request
	latency     time.Duration
	listLatency time.Duration // in addition, for the list of pods
	err         error
}

func (s fakeAPIServer) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.URL.Path, "/pods") {
		s.latency += s.listLatency
	}
	if !timers.Sleep(r.Context(), s.latency) || s.err != nil {
		return nil, errors.Join(s.err, r.Context().Err())
	}
	response := httptest.NewRecorder()
	response.Header().Set("Content-Type", "application/json")
	if strings.Contains(r.URL.Path, "/configmaps/") || strings.Contains(r.URL.Path, "/leases/") {
		response.WriteHeader(http.StatusNotFound)
	}
	_, _ = response.WriteString("{}")
	return response.Result(), nil
}

type threeServers = [3]fakeAPIServer

// newStatusClusters returns clusters one, two and three with one replica each. Their requests go to the servers, not to the network.
func newStatusClusters(t *testing.T, profile string, timeouts *StatusTimeouts, servers threeServers) *Clusters {
	t.Helper()
	required := "tls: {mode: disabled}"
	if profile == "postgres" {
		required = "sidecars: {etcd: {image: example.com/etcd:v3.6.16}}"
	}
	topology, problems := load.Parse([]byte(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: `+profile+`
  image: example.com/database:v3.6.16
  `+required+`
  dns: {zone: bank.example.com}
  regions:
    - {name: a, clusters: [{name: one, replicas: 1}]}
    - {name: b, clusters: [{name: two, replicas: 1}]}
    - {name: c, clusters: [{name: three, replicas: 1}]}
`), "topology.yaml")
	assert.Assert(t, topology != nil, "%v", problems)
	d := &Deployment{Topology: topology}
	var err error
	d.Profile, err = kustomize.ProfileOf(topology)
	assert.NilError(t, err)
	w := &Clusters{
		Deployment: d, ByName: map[string]*kube.Cluster{}, Scopes: map[string]kube.Scope{}, Now: time.Now,
		Log: slog.New(slog.DiscardHandler), Narration: io.Discard, stragglers: timeouts.newDetector(),
	}
	config, kubeconfig := clientcmdapi.NewConfig(), filepath.Join(t.TempDir(), "kubeconfig")
	config.Clusters["c"], config.Contexts["c"] = &clientcmdapi.Cluster{Server: "http://127.0.0.1:1"}, &clientcmdapi.Context{Cluster: "c"}
	assert.NilError(t, clientcmd.WriteToFile(*config, kubeconfig))
	for i, name := range d.ClusterNames() {
		options := timeouts.configureClients(kube.Options{})
		transport := http.RoundTripper(servers[i])
		if options.Transport != nil {
			transport = options.Transport.WrapTransport(transport)
		}
		options.Transport = roundTripFunc(func(r *http.Request) (*http.Response, error) {
			timers.Sleep(r.Context(), servers[i].credentials)
			return transport.RoundTrip(r)
		})
		opened, err := kube.Open(kubeconfig, map[string]string{name: "c"}, options)
		assert.NilError(t, err)
		w.ByName[name], w.Scopes[name] = opened[name], kube.Scope{Deployment: "bank", Namespace: "bank"}
	}
	return w
}

func TestStatusStopsWaitingOnlyForLateClusters(t *testing.T) {
	t.Parallel()
	near, slow := fakeAPIServer{latency: 10 * time.Millisecond}, fakeAPIServer{latency: 4 * time.Second}
	hung, slowList := fakeAPIServer{latency: forever}, fakeAPIServer{listLatency: 6 * time.Second}
	adaptive, third := &StatusTimeouts{}, []string{"three"}
	for name, test := range map[string]struct {
		timeouts        *StatusTimeouts
		servers         threeServers
		unreachable     []string
		atLeast, atMost time.Duration
	}{
		"refused":            {adaptive, threeServers{near, near, {err: syscall.ECONNREFUSED}}, third, 0, time.Second},
		"reset, and retried": {adaptive, threeServers{near, near, {err: syscall.ECONNRESET}}, third, 0, statusBudget},
		"no response":        {adaptive, threeServers{near, near, hung}, third, stragglerMargin, statusBudget},
		"one request hangs":  {adaptive, threeServers{near, near, {listLatency: forever}}, third, stragglerMargin, statusBudget},
		"two do not respond": {adaptive, threeServers{near, hung, hung}, []string{"two", "three"}, stragglerMargin, statusBudget},
		"none responds":      {adaptive, threeServers{hung, hung, hung}, []string{"one", "two", "three"}, 15 * time.Second, time.Minute},
		"all are slow":       {adaptive, threeServers{slow, slow, {latency: 6 * time.Second}}, nil, 0, time.Minute},
		"all list slowly":    {adaptive, threeServers{slowList, slowList, slowList}, nil, 0, time.Minute},
		"one is distant":     {adaptive, threeServers{near, near, {latency: 2 * time.Second}}, nil, 0, time.Minute},
		"slow credentials":   {adaptive, threeServers{near, near, {credentials: 5 * time.Second}}, nil, 0, time.Minute},
		"slow, one hangs":    {adaptive, threeServers{slow, slow, hung}, third, 0, 2*slow.latency + statusBudget},
		"a long timeout":     {&StatusTimeouts{Fixed: time.Minute}, threeServers{near, near, {latency: 20 * time.Second}}, nil, 0, forever},
		"a short timeout":    {&StatusTimeouts{Fixed: time.Second}, threeServers{near, near, slow}, third, time.Second, time.Second},
		"a plan, one slow":   {nil, threeServers{near, near, slow}, nil, 0, time.Minute},
		"a plan, one hangs":  {nil, threeServers{near, near, hung}, third, 15 * time.Second, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, start := newStatusClusters(t, "etcd", test.timeouts, test.servers), time.Now()
				observed, err := w.Observe(t.Context(), false)
				took := time.Since(start)
				assert.NilError(t, err)
				unreachable := lists.Filter(observed, func(o planner.Observation) bool { return o.Unreachable != "" })
				assert.DeepEqual(t, lists.Map(unreachable, func(o planner.Observation) string { return o.Cluster }), test.unreachable)
				assert.Assert(t, test.atLeast <= took && took <= test.atMost, "took %s", took)
			})
		})
	}
}

func TestLateClusterIsReadAgainOnRefresh(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newStatusClusters(t, "etcd", &StatusTimeouts{}, threeServers{2: {latency: forever}})
		observed, err := w.Observe(t.Context(), false)
		assert.Assert(t, err == nil && observed[2].Unreachable != "")
		w.ByName = newStatusClusters(t, "etcd", &StatusTimeouts{}, threeServers{}).ByName
		observed, err = w.Observe(t.Context(), false)
		assert.NilError(t, err)
		assert.Equal(t, observed[2].Unreachable, "")
	})
}

// fakeEtcd runs the etcd profile's commands, with the timeouts of etcdctl. The member in cluster three is the one that may fail.
type fakeEtcd struct {
	latency                time.Duration
	memberHangs, nodeHangs bool
}

func (e fakeEtcd) exec(ctx context.Context, id regions.ReplicaID, argv []string, _ func() (rollout.ExecResult, error),
) (rollout.ExecResult, error) {
	if id.Cluster == "three" && e.nodeHangs {
		<-ctx.Done()
		return rollout.ExecResult{}, ctx.Err()
	}
	upgrade := timedTransport{roundTripFunc(func(*http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: http.StatusSwitchingProtocols, Body: http.NoBody}, nil
	})}
	if response, err := upgrade.RoundTrip(httptest.NewRequestWithContext(ctx, http.MethodGet, "/exec", nil)); err == nil {
		_ = response.Body.Close()
	}
	wait, result := e.latency, rollout.ExecResult{Stdout: fakeEtcdOutput(id, argv)}
	if (e.memberHangs || e.nodeHangs) && (id.Cluster == "three" || slices.Contains(argv, "--cluster")) {
		wait, result = 5*time.Second, rollout.ExecResult{ExitCode: 1, Stderr: "context deadline exceeded"}
		if value, found := strings.CutPrefix(argv[len(argv)-1], "--command-timeout="); found {
			wait, _ = time.ParseDuration(value)
		}
	}
	if !timers.Sleep(ctx, wait) {
		return rollout.ExecResult{}, ctx.Err()
	}
	return result, nil
}

func fakeEtcdOutput(id regions.ReplicaID, argv []string) string {
	clusters := []string{"one", "two", "three"}
	if !slices.Contains(argv, "member") {
		return fmt.Sprintf(`[{"Endpoint":"http://127.0.0.1:2379","Status":{"header":{"cluster_id":1,"member_id":%d,"revision":1},`+
			`"leader":1,"dbSize":2000,"dbSizeInUse":1000,"dbSizeQuota":4000}}]`, slices.Index(clusters, id.Cluster)+1)
	}
	var members []string
	for i, cluster := range clusters {
		url := `["http://bank-0.` + cluster + `.bank.example.com:2380"]`
		members = append(members, fmt.Sprintf(`{"ID":%d,"peerURLs":%s,"clientURLs":%s}`, i+1, url, url))
	}
	return `{"header":{"cluster_id":1},"members":[` + strings.Join(members, ",") + `]}`
}

// runningReplicas returns an installed database whose replica in cluster three may be unready.
func runningReplicas(thirdIsReady bool) []planner.Observation {
	return lists.Map([]string{"one", "two", "three"}, func(name string) planner.Observation {
		state := regions.ClusterState{Cluster: name, Pods: []regions.PodState{{
			ID: regions.ReplicaID{Cluster: name, Pool: "bank"}, Phase: "Running", Ready: name != "three" || thirdIsReady,
		}}}
		state.Stored.Database.ClusterID = "1"
		return planner.Observation{Cluster: name, State: state}
	})
}

func TestStatusStopsWaitingOnlyForLateReplicas(t *testing.T) {
	t.Parallel()
	adaptive, fixed, long := &StatusTimeouts{}, &StatusTimeouts{Fixed: time.Second}, &StatusTimeouts{Fixed: time.Minute}
	for name, test := range map[string]struct {
		timeouts          *StatusTimeouts
		etcd              fakeEtcd
		ready             bool
		serves, unqueried bool
		atLeast, atMost   time.Duration
	}{
		"healthy":                  {adaptive, fakeEtcd{}, true, true, false, 0, 0},
		"all are slow":             {adaptive, fakeEtcd{latency: 4 * time.Second}, true, true, false, 0, time.Minute},
		"hung, and still ready":    {adaptive, fakeEtcd{memberHangs: true}, true, false, false, replicaMargin, statusBudget},
		"hung, and not ready":      {adaptive, fakeEtcd{memberHangs: true}, false, false, false, replicaMargin, statusBudget},
		"its kubelet hangs":        {adaptive, fakeEtcd{nodeHangs: true}, true, false, true, replicaMargin, statusBudget},
		"hung, with a timeout":     {fixed, fakeEtcd{memberHangs: true}, true, false, false, time.Second, time.Second},
		"slow, with a long one":    {long, fakeEtcd{latency: 20 * time.Second}, true, true, false, 0, forever},
		"hung, in another command": {nil, fakeEtcd{memberHangs: true}, true, false, false, 5 * time.Second, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, observed := newStatusClusters(t, "etcd", test.timeouts, threeServers{}), runningReplicas(test.ready)
				w.InterceptExec = test.etcd.exec
				start := time.Now()
				var group sync.WaitGroup
				group.Go(func() { w.QueryDiskUsage(t.Context(), observed) })
				reports := w.CollectStatusEvidence(t.Context(), observed).Reports
				group.Wait()
				took := time.Since(start)
				assert.Assert(t, test.atLeast <= took && took <= test.atMost, "took %s", took)
				assert.Assert(t, reports[0].HasQuorumRead && reports[1].HasQuorumRead)
				assert.Equal(t, reports[2].HasQuorumRead, test.serves)
				assert.Equal(t, reports[2].Unqueried, test.unqueried)
			})
		})
	}
}

// CockroachDB is queried in three stages, and the first one would otherwise use only the hung replica.
func TestStatusWaitsForAHungReplicaOnlyOnce(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		database fakeEtcd
		limit    time.Duration
	}{
		"the command does not start": {fakeEtcd{nodeHangs: true}, replicaMargin},
		// Each later stage of the status gives the replica a short time to respond.
		"the command hangs": {fakeEtcd{latency: 100 * time.Millisecond, memberHangs: true}, statusBudget},
	} {
		synctest.Test(t, func(t *testing.T) {
			w, observed := newStatusClusters(t, "cockroachdb", &StatusTimeouts{}, threeServers{}), runningReplicas(true)
			w.InterceptExec = test.database.exec
			start := time.Now()
			var group sync.WaitGroup
			for _, o := range slices.Backward(observed) {
				group.Go(func() { w.queryReplicationRules(t.Context(), o.State) })
				synctest.Wait()
			}
			group.Wait()
			w.CollectStatusEvidence(t.Context(), observed)
			took := time.Since(start)
			assert.Check(t, replicaMargin <= took && took <= test.limit, "%s: took %s of simulated time", name, took)
		})
	}
}

// When a region is lost, etcdctl waits for its member while quorate waits for its API server.
func TestSizeQueriesOverlapWithTheObservation(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, observed := newStatusClusters(t, "etcd", &StatusTimeouts{}, threeServers{}), runningReplicas(true)[:2]
		w.InterceptExec = fakeEtcd{nodeHangs: true}.exec
		for _, o := range observed {
			w.prefetchDatabaseSizes(t.Context(), o.State, false)
		}
		timers.Sleep(t.Context(), stragglerMargin)
		for _, want := range []time.Duration{0, 2 * time.Second} { // a prefetched result is used only once
			start := time.Now()
			w.QueryDiskUsage(t.Context(), observed)
			assert.Equal(t, time.Since(start), want)
		}
	})
}

// withLostThirdCluster returns the observations of a database whose cluster three is unreachable.
func withLostThirdCluster() []planner.Observation {
	return append(runningReplicas(true)[:2], planner.Observation{Cluster: "three", Unreachable: "timed out"})
}

func TestQuotaUsageDoesNotWaitForTheMembersOfALostCluster(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const latency = 100 * time.Millisecond
		w, observed := newStatusClusters(t, "etcd", &StatusTimeouts{}, threeServers{}), withLostThirdCluster()
		w.InterceptExec = fakeEtcd{latency: latency, nodeHangs: true}.exec
		start := time.Now()
		report := w.QueryDiskUsage(t.Context(), observed)
		assert.Equal(t, time.Since(start), latency)
		assert.Equal(t, len(report.Quotas), 2, "%+v", report)

		// These fast responses must not shorten the timeout of the replica reports, which run the same command.
		w.InterceptExec = fakeEtcd{latency: statusBudget}.exec
		reports := w.CollectStatusEvidence(t.Context(), observed).Reports
		assert.Equal(t, len(lists.Filter(reports, func(r regions.ReplicaReport) bool { return r.HasQuorumRead })), 2, "%+v", reports)
	})
}

func TestUnusedSizePrefetchDoesNotAffectTheNextRefresh(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const timeout = time.Second // shorter than the cluster-wide query
		w, observed := newStatusClusters(t, "etcd", &StatusTimeouts{Fixed: timeout}, threeServers{}), withLostThirdCluster()
		w.InterceptExec = fakeEtcd{latency: 100 * time.Millisecond, nodeHangs: true}.exec
		for _, state := range planner.ReachableStates(observed) {
			w.prefetchDatabaseSizes(t.Context(), state, false)
		}
		w.QueryDiskUsage(t.Context(), observed)
		w.stragglers.reset()
		timers.Sleep(t.Context(), 2*timeout)
		reports := w.CollectStatusEvidence(t.Context(), observed).Reports
		assert.Equal(t, len(lists.Filter(reports, func(r regions.ReplicaReport) bool { return r.HasQuorumRead })), 2, "%+v", reports)
	})
}

// A result without one of the replicas would change the suggested commands.
func TestQuotaUsageFallsBackToTheClusterWideQuery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newStatusClusters(t, "etcd", &StatusTimeouts{}, threeServers{})
		w.InterceptExec = func(_ context.Context, id regions.ReplicaID, argv []string, _ func() (rollout.ExecResult, error),
		) (rollout.ExecResult, error) {
			output := fakeEtcdOutput(id, argv)
			if slices.Contains(argv, "--cluster") {
				return rollout.ExecResult{Stdout: strings.Replace(output, "127.0.0.1", "bank-0."+id.Cluster+".bank.example.com", 1)}, nil
			}
			if id.Cluster == "two" {
				return rollout.ExecResult{ExitCode: 1}, nil
			}
			return rollout.ExecResult{Stdout: output}, nil
		}
		report := w.QueryDiskUsage(t.Context(), withLostThirdCluster())
		assert.Equal(t, len(report.Quotas), 2, "%+v", report)
	})
}

// A credential plugin may take any time, so it must have finished before a request is timed.
func TestRequestsAreTimedAfterTheCredentialPlugin(t *testing.T) {
	t.Parallel()
	config, kubeconfig := clientcmdapi.NewConfig(), filepath.Join(t.TempDir(), "kubeconfig")
	config.Clusters["c"] = &clientcmdapi.Cluster{Server: "https://127.0.0.1:1"}
	config.AuthInfos["c"] = &clientcmdapi.AuthInfo{Exec: &clientcmdapi.ExecConfig{
		APIVersion: "client.authentication.k8s.io/v1", InteractiveMode: clientcmdapi.NeverExecInteractiveMode, Command: "echo",
		Args: []string{`{"apiVersion":"client.authentication.k8s.io/v1","kind":"ExecCredential","status":{"token":"from-plugin"}}`},
	}}
	config.Contexts["c"] = &clientcmdapi.Context{Cluster: "c", AuthInfo: "c"}
	assert.NilError(t, clientcmd.WriteToFile(*config, kubeconfig))
	var authorization string
	options := kube.Options{Transport: roundTripFunc(func(r *http.Request) (*http.Response, error) {
		authorization = r.Header.Get("Authorization")
		return fakeAPIServer{}.RoundTrip(r)
	})}
	opened, err := kube.Open(kubeconfig, map[string]string{"c": "c"}, options)
	assert.NilError(t, err)
	_, err = opened["c"].ReadState(t.Context(), "bank", "bank")
	assert.NilError(t, err)
	assert.Equal(t, authorization, "Bearer from-plugin")
}
