package netcheck

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"gotest.tools/v3/assert"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/load"
)

// fakeNetwork is two clusters, c1 and c2, whose API servers support what the probes use. Cluster cN has the pod address 10.N.0.5, the
// node 10.10N.0.4 and the load balancer address 10.20N.0.9.
type fakeNetwork struct {
	Checker
	mu       sync.Mutex
	clusters map[string]*fakeCluster
	// blocked returns the error of a connection, or "". Optional.
	blocked func(from, target string) string
	// source is what every listener sees as the source address, if set.
	source   string
	outdated bool
	// forbidden is a resource for which RBAC denies all requests, if set.
	forbidden string
}

type fakeCluster struct {
	number    int
	server    *httptest.Server
	lbAddress string
	jobs      map[string]*batchv1.Job
	service   *corev1.Service
	// The history of what was written.
	createdJobs    []*batchv1.Job
	createdService *corev1.Service
	selected       bool
}

func newFakeNetwork(t *testing.T, settings string) *fakeNetwork {
	t.Helper()
	topology, problems := load.Parse([]byte(`{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {
  profile: cockroachdb, base: ./base, tls: {mode: disabled}, helperImage: "example.com/quorate:1", `+settings+`, regions: [
    {name: r1, clusters: [{name: c1, replicas: 2, podCIDRs: [10.1.0.0/16], nodeCIDRs: [10.101.0.0/16], dnsServers: [10.96.0.53]}]},
    {name: r2, clusters: [{name: c2, replicas: 1, podCIDRs: [10.2.0.0/16], nodeCIDRs: [10.102.0.0/16], dnsServers: [10.96.0.53]}]}]}}`), "")
	assert.Assert(t, len(problems.Errors()) == 0, problems)
	n := &fakeNetwork{clusters: map[string]*fakeCluster{}}
	n.Checker = Checker{
		Topology: topology, Desired: map[string][]map[string]any{}, Now: time.Now, Random: rand.Reader, Progress: io.Discard,
	}
	config, file := clientcmdapi.NewConfig(), filepath.Join(t.TempDir(), "kubeconfig")
	for i, name := range []string{"c1", "c2"} {
		c := &fakeCluster{number: i + 1, lbAddress: fmt.Sprintf("10.20%d.0.9", i+1), jobs: map[string]*batchv1.Job{}}
		c.server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { n.serve(name, w, r) }))
		t.Cleanup(c.server.Close)
		n.clusters[name] = c
		config.Clusters[name] = &clientcmdapi.Cluster{
			Server:                   c.server.URL,
			CertificateAuthorityData: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.server.Certificate().Raw}),
		}
		config.AuthInfos[name] = &clientcmdapi.AuthInfo{Token: "t"}
		config.Contexts[name] = &clientcmdapi.Context{Cluster: name, AuthInfo: name}
		var sts map[string]any
		assert.NilError(t, json.Unmarshal([]byte(`{"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db"}, "spec":
			{"template": {"spec": {"nodeSelector": {"pool": "db"}, "containers": [{"ports": [{"containerPort": 7000}]}]}}}}`), &sts))
		n.Desired[name] = []map[string]any{sts}
	}
	assert.NilError(t, clientcmd.WriteToFile(*config, file))
	var err error
	n.Clusters, err = kube.Open(file, map[string]string{"c1": "c1", "c2": "c2"}, kube.Options{})
	assert.NilError(t, err)
	return n
}

func (c *fakeCluster) nodeIP() string { return fmt.Sprintf("10.10%d.0.4", c.number) }

func (c *fakeCluster) podIP(job *batchv1.Job) string {
	if job.Spec.Template.Spec.HostNetwork {
		return c.nodeIP()
	}
	return fmt.Sprintf("10.%d.0.5", c.number)
}

func (n *fakeNetwork) serve(cluster string, w http.ResponseWriter, r *http.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.clusters[cluster]
	if n.forbidden != "" && strings.Contains(r.URL.Path, "/"+n.forbidden) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprint(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "code": 403, "reason": "Forbidden",
			"message": "x is forbidden: User u cannot create resource x"}`)
		return
	}
	if strings.HasSuffix(r.URL.Path, "/exec") {
		writeExecOutput(w, r, n.runProbe(cluster, r.URL.Query()["command"][3:]))
		return
	}
	_, rest, _ := strings.Cut(r.URL.Path, "/namespaces/")
	parts := strings.Split(rest, "/")
	body, _ := io.ReadAll(r.Body)
	object, _, _ := scheme.Codecs.UniversalDeserializer().Decode(body, nil, nil)
	var reply runtime.Object = &metav1.Status{Status: metav1.StatusSuccess}
	w.Header().Set("Content-Type", "application/json")
	switch r.Method + " " + parts[1] {
	case "POST jobs":
		job := object.(*batchv1.Job)
		c.jobs[job.Name], c.createdJobs, reply = job, append(c.createdJobs, job), job
	case "DELETE jobs":
		delete(c.jobs, parts[2])
	case "GET pods":
		list := &corev1.PodList{}
		if job := c.jobs[strings.TrimPrefix(r.URL.Query().Get("labelSelector"), batchv1.JobNameLabel+"=")]; job != nil {
			list.Items = []corev1.Pod{{
				ObjectMeta: metav1.ObjectMeta{Name: job.Name, Labels: map[string]string{batchv1.ControllerUidLabel: "job-uid"}},
				Status: corev1.PodStatus{
					Phase: corev1.PodRunning, PodIP: c.podIP(job),
					ContainerStatuses: []corev1.ContainerStatus{{Name: "probe", Ready: true}},
				},
			}}
		}
		reply = list
	case "POST services":
		c.service = object.(*corev1.Service)
		c.createdService, reply = c.service.DeepCopy(), c.service
		if c.lbAddress != "" {
			c.service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: c.lbAddress}}
		}
	case "PATCH services":
		_ = json.Unmarshal(body, c.service)
		c.selected, reply = c.jobs[c.service.Spec.Selector[batchv1.JobNameLabel]] != nil, c.service
	case "DELETE services":
		c.service = nil
	case "GET services":
		if reply = c.service; c.service == nil {
			w.WriteHeader(http.StatusNotFound)
			return
		}
	}
	_ = json.NewEncoder(w).Encode(reply)
}

func writeExecOutput(w http.ResponseWriter, r *http.Request, stdout string) {
	conn, err := (&websocket.Upgrader{Subprotocols: []string{"v4.channel.k8s.io"}}).Upgrade(w, r, nil)
	if err != nil {
		return
	}
	defer func() { _ = conn.Close() }()
	_ = conn.WriteMessage(websocket.BinaryMessage, append([]byte{1}, stdout...))
	_ = conn.WriteMessage(websocket.BinaryMessage, append([]byte{3}, `{"status":"Success"}`...))
	_ = conn.WriteControl(websocket.CloseMessage, websocket.FormatCloseMessage(websocket.CloseNormalClosure, ""),
		time.Now().Add(time.Second))
}

// runProbe simulates `quorate probe reach`. Every address accepts connections unless it is blocked.
func (n *fakeNetwork) runProbe(from string, args []string) string {
	var out strings.Builder
	for _, arg := range args {
		var a preflight.ProbeResult
		a.Kind, a.Target, _ = strings.Cut(arg, "=")
		address, nonce, _ := strings.Cut(a.Target, "/")
		if n.blocked != nil {
			a.Error = n.blocked(from, address)
		}
		switch {
		case n.outdated && (a.Kind == preflight.QueryIdentity || a.Kind == preflight.QueryTLS):
			a.Error = fmt.Sprintf("unknown test kind %q: arguments must start with tcp=, name= or authority=", a.Kind)
		case a.Error != "":
		case a.Kind == preflight.QueryTLS:
			a.Detail = base64.StdEncoding.EncodeToString(n.clusters[from].server.Certificate().Raw)
		case a.Kind == preflight.QueryIdentity && !n.reachesNonce(address, nonce):
			a.Error = "no reply"
		case a.Kind == preflight.QueryIdentity && n.source != "":
			a.Detail = "10.0.0.1 " + n.source
		case a.Kind == preflight.QueryIdentity:
			a.Detail = "10.0.0.1 10.0.0.1"
		}
		out.WriteString(a.Line())
	}
	return out.String()
}

func (n *fakeNetwork) reachesNonce(address, nonce string) bool {
	for _, c := range n.clusters {
		for job := range maps.Values(c.jobs) {
			template := job.Spec.Template
			isBackend := c.selected || template.Labels["quorate.dev/load-balancer-pending"] == "db-0"
			if (address == c.podIP(job)+":7000" || isBackend && address == c.lbAddress+":7000") &&
				slices.Contains(template.Spec.Containers[0].Env, corev1.EnvVar{Name: kube.ProbeNonceVariable, Value: nonce}) {
				return true
			}
		}
	}
	return false
}

// runPreflight returns the network findings that are not plainly OK, as "cluster/check level code", and the reports.
func (n *fakeNetwork) runPreflight(t *testing.T, replicas ...regions.PodState) ([]string, []preflight.TargetCluster) {
	t.Helper()
	var observed []planner.Observation
	var sites []preflight.TargetCluster
	for _, name := range []string{"c1", "c2"} {
		state := regions.ClusterState{NamespaceExists: true, Sandbox: true}
		state.Pods = slices.DeleteFunc(slices.Clone(replicas), func(p regions.PodState) bool { return p.ID.Cluster != name })
		observed = append(observed, planner.Observation{Cluster: name, State: state})
		sites = append(sites, preflight.TargetCluster{Cluster: name, Resources: regions.ClusterResources{
			Nodes: []regions.NodeHeadroom{{Addresses: regions.NodeAddresses{InternalIPs: []string{n.clusters[name].nodeIP()}}}},
		}})
	}
	options := Options{Image: "example.com/quorate:1", PodStartTimeout: time.Minute, LoadBalancerTimeout: 1500 * time.Millisecond}
	assert.NilError(t, n.Check(t.Context(), options, observed, sites))
	n.assertCleanedUp(t)
	var out []string
	settings := preflight.Settings{Topology: n.Topology, Flat: n.Topology.Spec.Network.Mode == regions.NetworkFlat}
	for _, f := range preflight.RunChecks(settings, sites) {
		if f.Code != "" || f.Level == preflight.Failed {
			out = append(out, fmt.Sprintf("%s/%s %s %s", f.Cluster, f.Check, f.Level, f.Code))
		}
	}
	return out, sites
}

func (n *fakeNetwork) assertCleanedUp(t *testing.T) {
	t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	for name, c := range n.clusters {
		assert.Assert(t, len(c.jobs) == 0 && c.service == nil, "a probe remains in %s", name)
	}
}
