package kubelet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/remotecommand"
	utilexec "k8s.io/utils/exec"

	"quorate.dev/quorate/cmd/sandbox/internal/admin"
	"quorate.dev/quorate/cmd/sandbox/internal/cockroach"
	"quorate.dev/quorate/cmd/sandbox/internal/pods"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

type fakeClock struct{ now time.Time }

func (c *fakeClock) advance(d time.Duration) { c.now = c.now.Add(d) }

// newTestSimulator returns a Simulator for two clusters, and its fake clock.
func newTestSimulator(t *testing.T, root string) (*Simulator, *fakeClock) {
	t.Helper()
	dir, err := state.Paths{Cache: root, Sandboxes: root}.SandboxDir("s")
	if err != nil {
		t.Fatal(err)
	}
	spec := &state.Spec{
		Name: "s", Kubernetes: "v1.35.3", Clusters: []state.Cluster{
			{Name: "use1", PodCIDR: "10.64.0.0/16"}, {Name: "euw1", PodCIDR: "10.65.0.0/16"},
		},
	}
	sim, err := newSimulator(dir, spec, slog.New(slog.NewTextHandler(io.Discard, nil)))
	if err != nil {
		t.Fatal(err)
	}
	stopped := &fakeClock{now: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	sim.now = func() time.Time { return stopped.now }
	return sim, stopped
}

// newDatabasePodInput returns a scheduled database pod with one PVC.
func newDatabasePodInput(cluster, name string, uid types.UID) podSyncInput {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "bank", UID: uid},
		Spec: corev1.PodSpec{NodeName: "node", Containers: []corev1.Container{{
			Name: "db", Image: "cockroach:v1",
			Command:      []string{"cockroach", "start", "--join=join-0", "--advertise-host=" + name + "." + cluster},
			VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}},
		}}, Volumes: []corev1.Volume{{Name: "data", VolumeSource: corev1.VolumeSource{
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-" + name},
		}}}},
	}
	return podSyncInput{cluster: cluster, pod: pod, hostIP: "10.192.0.1", diskIDOfPVC: func(name string) types.UID {
		return types.UID(cluster + "-" + name)
	}}
}

func mustDecideAndApplyStatus(t *testing.T, sim *Simulator, input podSyncInput) pods.StatusDecision {
	t.Helper()
	decision, err := sim.decidePodStatus(input)
	if err != nil {
		t.Fatal(err)
	}
	if decision.Status != nil {
		input.pod.Status = *decision.Status
	}
	return decision
}

func isPodReady(pod *corev1.Pod) bool {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

func TestInitRequeuesPodsInAllClusters(t *testing.T) {
	sim, clock := newTestSimulator(t, t.TempDir())
	usPod, euPod := newDatabasePodInput("use1", "bank-0", "u0"), newDatabasePodInput("euw1", "bank-0", "e0")
	requeued := map[string]int{}
	sim.setRequeueFunc("use1", func(key string) { requeued["use1 "+key]++ })
	sim.setRequeueFunc("euw1", func(key string) { requeued["euw1 "+key]++ })
	mustDecideAndApplyStatus(t, sim, usPod)
	mustDecideAndApplyStatus(t, sim, euPod)
	clock.advance(time.Second)
	if mustDecideAndApplyStatus(t, sim, usPod); isPodReady(usPod.pod) || usPod.pod.Status.Phase != corev1.PodRunning {
		t.Fatalf("before init: phase %s, ready %t", usPod.pod.Status.Phase, isPodReady(usPod.pod))
	}
	if result := sim.runCockroach([]string{"init", "--insecure"}, cockroach.Client{PodUID: "u0"}); result.ExitCode != 0 {
		t.Fatalf("init: %+v", result)
	}
	if requeued["use1 bank/bank-0"] == 0 || requeued["euw1 bank/bank-0"] == 0 {
		t.Errorf("init woke %v", requeued)
	}
	mustDecideAndApplyStatus(t, sim, usPod)
	mustDecideAndApplyStatus(t, sim, euPod)
	if !isPodReady(usPod.pod) || !isPodReady(euPod.pod) {
		t.Errorf("after init: %t and %t", isPodReady(usPod.pod), isPodReady(euPod.pod))
	}
	if usPod.pod.Status.PodIP != "10.64.0.1" || euPod.pod.Status.PodIP != "10.65.0.1" {
		t.Errorf("addresses %s and %s", usPod.pod.Status.PodIP, euPod.pod.Status.PodIP)
	}
}

func TestRestartedSimulatorRestoresState(t *testing.T) {
	root := t.TempDir()
	sim, _ := newTestSimulator(t, root)
	input := newDatabasePodInput("use1", "bank-0", "u0")
	mustDecideAndApplyStatus(t, sim, input)
	sim.runCockroach([]string{"init", "--insecure"}, cockroach.Client{PodUID: "u0"})
	two := 2 * time.Second
	if _, err := sim.PatchSettings(admin.SettingsPatch{Cluster: "use1", StartDelay: &two}); err != nil {
		t.Fatal(err)
	}
	next, clock := newTestSimulator(t, root)
	clock.advance(time.Minute)
	state := next.State()
	if len(state.Databases) != 1 || !state.Databases[0].Initialised || state.Databases[0].Nodes[0].NodeID != 1 ||
		state.Settings.DelaysForCluster("use1").Start != two {
		t.Errorf("state of the next simulator: %+v", state)
	}
	if mustDecideAndApplyStatus(t, next, input); input.pod.Status.PodIP != "10.64.0.1" {
		t.Errorf("the pod's address became %s", input.pod.Status.PodIP)
	}
	other := newDatabasePodInput("use1", "bank-1", "u1")
	if mustDecideAndApplyStatus(t, next, other); other.pod.Status.PodIP != "10.64.0.2" {
		t.Errorf("the next pod got %s", other.pod.Status.PodIP)
	}
}

func TestDeletedPodStopsNodeAndIPIsNotReused(t *testing.T) {
	sim, clock := newTestSimulator(t, t.TempDir())
	input := newDatabasePodInput("use1", "bank-0", "u0")
	mustDecideAndApplyStatus(t, sim, input)
	sim.runCockroach([]string{"init", "--insecure"}, cockroach.Client{PodUID: "u0"})
	sim.handlePodDeleted("u0")
	if node := sim.State().Databases[0].Nodes[0]; node.Live || node.PodUID != "" {
		t.Errorf("after its pod was deleted: %+v", node)
	}
	recreated := newDatabasePodInput("use1", "bank-0", "u0-again")
	mustDecideAndApplyStatus(t, sim, recreated)
	clock.advance(time.Second)
	mustDecideAndApplyStatus(t, sim, recreated)
	if node := sim.State().Databases[0].Nodes[0]; node.NodeID != 1 || !node.Live || !isPodReady(recreated.pod) ||
		recreated.pod.Status.PodIP != "10.64.0.2" {
		t.Errorf("the recreated pod: %+v, %s", node, recreated.pod.Status.PodIP)
	}
}

func TestUnobservedPVCReturnsError(t *testing.T) {
	sim, _ := newTestSimulator(t, t.TempDir())
	input := newDatabasePodInput("use1", "bank-0", "u0")
	input.diskIDOfPVC = func(string) types.UID { return "" }
	if _, err := sim.decidePodStatus(input); err == nil || !strings.Contains(err.Error(), "data-bank-0") {
		t.Errorf("unknown PVC: %v", err)
	}
}

func TestSettingsChangeRejectsUnknownCluster(t *testing.T) {
	sim, _ := newTestSimulator(t, t.TempDir())
	if _, err := sim.PatchSettings(admin.SettingsPatch{Cluster: "nowhere"}); err == nil {
		t.Error("a change for an unknown cluster was accepted")
	}
}

// startKubeletAPIServer serves the kubelet API for one simulated database pod.
func startKubeletAPIServer(t *testing.T) *httptest.Server {
	t.Helper()
	sim, _ := newTestSimulator(t, t.TempDir())
	input := newDatabasePodInput("use1", "bank-0", "u0")
	mustDecideAndApplyStatus(t, sim, input)
	indexer := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{})
	if err := indexer.Add(input.pod); err != nil {
		t.Fatal(err)
	}
	s := newClusterSession(sim, state.Cluster{Name: "use1"})
	sim.sessions = map[string]*clusterSession{"use1": s}
	s.setListers(objectListers{pods: corelisters.NewPodLister(indexer)})
	server := httptest.NewServer(s.kubeletAPIHandler())
	t.Cleanup(server.Close)
	return server
}

// execInContainer runs a command over SPDY, as kubectl does.
func execInContainer(t *testing.T, server *httptest.Server, container string, argv ...string) (stdout, stderr string, err error) {
	t.Helper()
	query := url.Values{"command": argv, "output": {"1"}, "error": {"1"}, "stdout": {"1"}, "stderr": {"1"}}
	target, err := url.Parse(server.URL + "/exec/bank/bank-0/" + container + "?" + query.Encode())
	if err != nil {
		t.Fatal(err)
	}
	executor, err := remotecommand.NewSPDYExecutor(&rest.Config{Host: server.URL}, "POST", target)
	if err != nil {
		t.Fatal(err)
	}
	var out, errOut bytes.Buffer
	err = executor.StreamWithContext(context.Background(), remotecommand.StreamOptions{Stdout: &out, Stderr: &errOut})
	return out.String(), errOut.String(), err
}

func TestExecReturnsStreamsAndExitCodes(t *testing.T) {
	server := startKubeletAPIServer(t)
	if out, _, err := execInContainer(t, server, "db", "/cockroach/cockroach", "init", "--insecure", "--host=bank-0.use1"); err != nil ||
		out != "Cluster successfully initialized\n" {
		t.Errorf("init: %q, %v", out, err)
	}
	out, stderr, err := execInContainer(t, server, "db", "cockroach", "init", "--insecure")
	var exit utilexec.ExitError
	if !errors.As(err, &exit) || exit.ExitStatus() != 1 || out != "" ||
		stderr != "ERROR: cluster has already been initialized\nFailed running \"init\"\n" {
		t.Errorf("a second init: %q, %q, %v", out, stderr, err)
	}
	for program, code := range map[string]int{"false": 1, "rm": 127} {
		if _, _, err := execInContainer(t, server, "db", program); !errors.As(err, &exit) || exit.ExitStatus() != code {
			t.Errorf("%s: %v, want exit code %d", program, err, code)
		}
	}
	for _, command := range [][]string{{"true"}, {"echo", "a", "b"}, {"hostname"}} {
		if _, _, err := execInContainer(t, server, "db", command...); err != nil {
			t.Errorf("%v: %v", command, err)
		}
	}
	if _, _, err := execInContainer(t, server, "other", "true"); err == nil || !strings.Contains(err.Error(), "container not found") {
		t.Errorf("unknown container: %v", err)
	}
}

func TestContainerLogsEndpoint(t *testing.T) {
	server := startKubeletAPIServer(t)
	for path, want := range map[string]int{"bank/bank-0/db": 200, "bank/bank-0/other": 404, "bank/bank-9/db": 404} {
		response, err := server.Client().Get(server.URL + "/containerLogs/" + path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		if err != nil || response.StatusCode != want || (want == 200 && !strings.Contains(string(body), "cockroach:v1")) {
			t.Errorf("%s: %d %q, %v", path, response.StatusCode, body, err)
		}
	}
}
