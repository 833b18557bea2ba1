package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/regions"
)

// clusterNames are the clusters of every test sandbox, in rollout order.
var clusterNames = []string{"usw1", "use1", "euw1"}

// sandboxHandle is one running sandbox of three clusters.
type sandboxHandle struct {
	name             string
	kubeconfig       string
	version          string // as the API servers report it
	clients          map[string]kubernetes.Interface
	once             sync.Once
	err              error
	reserved         sync.Mutex
	deploymentOwners sync.Map // deployment name → test name
}

// registerDeploymentName fails the test if another test uses the same deployment name, and therefore the same namespaces, in this sandbox.
func (h *sandboxHandle) registerDeploymentName(t *testing.T, deployment string) {
	t.Helper()
	if other, taken := h.deploymentOwners.LoadOrStore(deployment, t.Name()); taken && other != t.Name() {
		t.Fatalf("deployment %s of this sandbox is used by %s: choose another name", deployment, other)
	}
}

// sharedSandbox returns the named sandbox, and starts it on first use.
func sharedSandbox(t *testing.T, name string, args ...string) *sandboxHandle {
	t.Helper()
	skipUnlessConfigured(t)
	testEnv.mu.Lock()
	h := testEnv.started[name]
	if h == nil {
		h = &sandboxHandle{name: fmt.Sprintf("e2e-%s-p%d", name, os.Getpid())} // .ci/lib.sh removes it if this process is killed
		testEnv.started[name] = h
	}
	testEnv.mu.Unlock()
	h.once.Do(func() { h.err = h.startClusters(args) })
	if h.err != nil {
		t.Fatalf("sandbox %s: %v", name, h.err)
	}
	return h
}

// kubernetesVersion is the value for `sandbox up --kubernetes`, which may be a name such as "prebuilt". Empty means the newest version.
var kubernetesVersion = os.Getenv("QUORATE_KUBERNETES")

// reserveOldKubernetesSandbox gives the test exclusive use of a sandbox that behaves like older Kubernetes. It enforces no
// NetworkPolicies, and disables the feature gates that are on by default since 1.35 and 1.37. The zone label gate is omitted for older
// versions, where it is either off or unknown and would prevent startup.
func reserveOldKubernetesSandbox(t *testing.T) *sandboxHandle {
	t.Helper()
	gates := "MaxUnavailableStatefulSet=false"
	if !regions.PredatesZoneLabelCopy(kubernetesVersion) {
		gates += ",PodTopologyLabelsAdmission=false"
	}
	h := sharedSandbox(t, "gate-off", "--network-policies=false", "--feature-gates", gates)
	h.reserveForTest(t)
	return h
}

// reserveForTest blocks other tests that reserve the sandbox until this test finishes.
func (h *sandboxHandle) reserveForTest(t *testing.T) {
	t.Helper()
	h.reserved.Lock()
	t.Cleanup(h.reserved.Unlock)
}

// setDeadNodeTimeout sets how long a replica can be down before the simulated database re-replicates its data, until the test finishes.
func (h *sandboxHandle) setDeadNodeTimeout(t *testing.T, timeout string) {
	t.Helper()
	h.mustRunSandboxCLI(t, "db", "set", "--name", h.name, "--dead-after", timeout)
	t.Cleanup(func() { h.mustRunSandboxCLI(t, "db", "set", "--name", h.name, "--dead-after", "5m") })
}

// defaultZoneLocality returns the value of locality.zone that this sandbox supports.
func (h *sandboxHandle) defaultZoneLocality() string {
	if strings.Contains(h.name, "gate-off") || regions.PredatesZoneLabelCopy(h.version) {
		return "none"
	}
	return "podLabel"
}

func (h *sandboxHandle) startClusters(args []string) error {
	up := append([]string{
		"up", "--name", h.name, "--kubernetes", kubernetesVersion, "--quorate", testEnv.quorate,
		"--cluster", "usw1=us-west1", "--cluster", "use1=us-east1", "--cluster", "euw1=europe-west1", "--network-policies",
	}, args...)
	if _, err := h.runSandboxCLI(up...); err != nil {
		return err
	}
	// Keep the simulated delays short.
	if _, err := h.runSandboxCLI("db", "set", "--name", h.name, "--start-delay", "50ms", "--termination-delay", "50ms",
		"--under-replicated-for",
		"100ms"); err != nil {
		return err
	}
	path, err := h.runSandboxCLI("kubeconfig", "--name", h.name)
	if err != nil {
		return err
	}
	h.kubeconfig = strings.TrimSpace(path)
	if err := h.createClients(); err != nil {
		return err
	}
	server, err := h.clients[clusterNames[0]].Discovery().ServerVersion()
	if err == nil {
		h.version = server.GitVersion
	}
	return err
}

func (h *sandboxHandle) createClients() error {
	h.clients = map[string]kubernetes.Interface{}
	for _, cluster := range clusterNames {
		rules := &clientcmd.ClientConfigLoadingRules{ExplicitPath: h.kubeconfig}
		config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules,
			&clientcmd.ConfigOverrides{CurrentContext: cluster}).ClientConfig()
		if err != nil {
			return err
		}
		config.QPS = -1
		if h.clients[cluster], err = kubernetes.NewForConfig(config); err != nil {
			return err
		}
	}
	return nil
}

// runSandboxCLI returns the command's standard output.
func (h *sandboxHandle) runSandboxCLI(args ...string) (string, error) {
	return subprocess.Output(exec.Command(testEnv.sandbox, args...))
}

func (h *sandboxHandle) mustRunSandboxCLI(t *testing.T, args ...string) string {
	t.Helper()
	out, err := h.runSandboxCLI(args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (w *testEnvironment) stopAllSandboxes() {
	for _, h := range w.started {
		if _, err := h.runSandboxCLI("down", "--name", h.name); err != nil {
			fmt.Println(err)
		}
	}
}

// databaseInitTargets returns the replicas (cluster/namespace/pod) that accepted an init command, across all databases ever bootstrapped
// in the namespace.
func (h *sandboxHandle) databaseInitTargets(t *testing.T, namespace string) []string {
	t.Helper()
	var state struct {
		Databases []struct {
			Inits []struct {
				Target   string `json:"target"`
				Accepted bool   `json:"accepted"`
			} `json:"inits"`
		} `json:"databases"`
	}
	out := h.mustRunSandboxCLI(t, "db", "state", "--name", h.name, "--output", "json")
	if err := json.Unmarshal([]byte(out), &state); err != nil {
		t.Fatalf("sandbox db state: %v\n%s", err, out)
	}
	var targets []string
	for _, db := range state.Databases {
		for _, i := range db.Inits {
			if i.Accepted && strings.Contains(i.Target, "/"+namespace+"/") {
				targets = append(targets, i.Target)
			}
		}
	}
	return targets
}
