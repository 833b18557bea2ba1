package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/processes"
)

// envIntegration enables the test that starts real control planes. It takes about two minutes, plus ten for the first build.
const envIntegration = "QUORATE_SANDBOX_IT"

// sandboxTestbed runs sandbox and kubectl commands against sandboxes in a temporary directory.
type sandboxTestbed struct {
	t        *testing.T
	binary   string // the sandbox executable built for the test
	env      []string
	root     string
	toolsDir string
}

// newSandboxTestbed builds the sandbox executable and runs `sandbox build` with buildArgs. It skips the test unless the environment
// variable enableVar is set.
func newSandboxTestbed(t *testing.T, enableVar string, buildArgs ...string) *sandboxTestbed {
	t.Helper()
	if os.Getenv(enableVar) == "" {
		t.Skipf("starts real control planes: set %s=1", enableVar)
	}
	b := &sandboxTestbed{t: t, root: t.TempDir()}
	b.binary = filepath.Join(b.root, "sandbox")
	compile := exec.Command("go", "build", "-o", b.binary, ".")
	compile.Env = append(os.Environ(), "CGO_ENABLED=0") // Same as `make build`, to reuse its build cache.
	if out, err := compile.CombinedOutput(); err != nil {
		t.Fatalf("build the sandbox: %v\n%s", err, out)
	}
	b.env = append(os.Environ(), "QUORATE_SANDBOX_DIR="+filepath.Join(b.root, "sandboxes"),
		"KUBECACHEDIR="+filepath.Join(b.root, "kubectl"))
	b.toolsDir = strings.TrimSpace(b.mustRun(b.binary, append([]string{"build", "--print-path"}, buildArgs...)...))
	t.Cleanup(func() {
		for _, name := range []string{"it", "other"} {
			b.mustRun(b.binary, "down", "--name", name)
		}
	})
	return b
}

func (b *sandboxTestbed) runCommand(name string, args ...string) (stdout, stderr string, code int) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	var out, errOut strings.Builder
	cmd.Env, cmd.Stdout, cmd.Stderr = b.env, &out, &errOut
	err := cmd.Run()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		b.t.Fatalf("%s %v: %v", name, args, err)
	}
	return out.String(), errOut.String(), cmd.ProcessState.ExitCode()
}

func (b *sandboxTestbed) mustRun(name string, args ...string) string {
	b.t.Helper()
	out, stderr, code := b.runCommand(name, args...)
	if code != 0 {
		b.t.Fatalf("%s %v: exit %d\n%s%s", name, args, code, out, stderr)
	}
	return out
}

// runSandbox runs a sandbox subcommand on the sandbox named "it".
func (b *sandboxTestbed) runSandbox(args ...string) string {
	b.t.Helper()
	return b.mustRun(b.binary, append(args, "--name", "it")...)
}

func (b *sandboxTestbed) runKubectl(cluster string, args ...string) string {
	b.t.Helper()
	return b.mustRun(filepath.Join(b.toolsDir, "kubectl"), b.kubectlArgs(cluster, args)...)
}

func (b *sandboxTestbed) kubectlArgs(cluster string, args []string) []string {
	config := filepath.Join(b.root, "sandboxes", "it", "kubeconfig")
	return append([]string{"--kubeconfig", config, "--context", cluster, "--request-timeout=20s"}, args...)
}

// waitFor polls condition, and fails the test after one minute.
func (b *sandboxTestbed) waitFor(what string, condition func() bool) {
	b.t.Helper()
	deadline := time.Now().Add(time.Minute)
	for !condition() {
		if time.Now().After(deadline) {
			b.t.Fatalf("waited a minute for %s", what)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// databaseManifest is a CockroachDB StatefulSet with PVCs of the default StorageClass.
const databaseManifest = `
apiVersion: v1
kind: Service
metadata: {name: bank}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: bank}, ports: [{port: 26257}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bank}
spec:
  replicas: 2
  serviceName: bank
  podManagementPolicy: Parallel
  selector: {matchLabels: {app: bank}}
  template:
    metadata: {labels: {app: bank}}
    spec:
      containers:
      - name: db
        image: cockroachdb/cockroach:v25.4.1
        env:
        - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
        command: [/cockroach/cockroach, start, --insecure, --advertise-host=$(POD).%[1]s.bank, --join=bank-0.use1.bank, "--locality=zone=$(ZONE)"]
        volumeMounts: [{name: data, mountPath: /cockroach/cockroach-data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`

func (b *sandboxTestbed) deployDatabase(cluster string) {
	b.t.Helper()
	file := filepath.Join(b.root, cluster+".yaml")
	if err := os.WriteFile(file, fmt.Appendf(nil, databaseManifest, cluster), 0o600); err != nil {
		b.t.Fatal(err)
	}
	b.runKubectl(cluster, "apply", "-f", file)
}

func (b *sandboxTestbed) getPodField(cluster, name, path string) string {
	b.t.Helper()
	out, _, _ := b.runCommand(filepath.Join(b.toolsDir, "kubectl"), b.kubectlArgs(cluster, []string{
		"get", "pod", name, "-o",
		"jsonpath=" + path,
	})...)
	return out
}

const podReadyJSONPath = `{.status.conditions[?(@.type=="Ready")].status}`

func (b *sandboxTestbed) waitForPodsReady(cluster string, pods ...string) {
	b.t.Helper()
	for _, pod := range pods {
		b.waitFor(cluster+"/"+pod+" to be Ready", func() bool { return b.getPodField(cluster, pod, podReadyJSONPath) == "True" })
	}
}

// TestSandboxLifecycle runs a sandbox with real control planes from up to down.
func TestSandboxLifecycle(t *testing.T) {
	b := newSandboxTestbed(t, envIntegration)
	b.runSandbox("up", "--cluster", "use1=us-east1:us-east1-b,us-east1-c", "--cluster", "euw1=europe-west1", "--nodes-per-zone", "1",
		"--feature-gates", "MaxUnavailableStatefulSet=false")
	for _, step := range []struct {
		name string
		run  func(*testing.T, *sandboxTestbed)
	}{
		{"the database starts and waits for its init", testDatabaseWaitsForInit},
		{"exec carries output and exit codes", testExecOutputAndExitCodes},
		{"a restarted pod keeps its node and gets a fresh address", testRestartedPodKeepsNodeID},
		{"a broken image never pulls", testBrokenImageNeverPulls},
		{"stopping a cluster affects only its API", testStopAndStartCluster},
		{"the simulator and a control plane recover", testUpRestartsKilledProcesses},
		{"a rebuilt cluster is empty and keeps its name", testRebuildCluster},
		{"up releases a leaked Service IP", testUpReleasesLeakedServiceIP},
		{"another sandbox runs alongside", testSecondSandboxIsIndependent},
	} {
		if !t.Run(step.name, func(t *testing.T) { b.t = t; step.run(t, b) }) {
			t.Fatal("the remaining results would be misleading")
		}
	}
	b.t = t
	b.runSandbox("down")
	b.runSandbox("down")
	assertNoFilesOrProcessesRemain(t, b)
}

func testDatabaseWaitsForInit(t *testing.T, b *sandboxTestbed) {
	for _, cluster := range []string{"use1", "euw1"} {
		b.deployDatabase(cluster)
		b.waitFor("pods of "+cluster+" to run", func() bool {
			return b.getPodField(cluster, "bank-1", "{.status.phase}") == "Running" && b.getPodField(cluster, "bank-0",
				"{.status.phase}") == "Running"
		})
		if zone := b.getPodField(cluster, "bank-0", `{.metadata.labels.topology\.kubernetes\.io/zone}`); !strings.HasPrefix(zone,
			"us-east1-") &&
			!strings.HasPrefix(zone, "europe-west1-") {
			t.Errorf("the pod in %s has zone %q", cluster, zone)
		}
		if b.getPodField(cluster, "bank-0", podReadyJSONPath) == "True" {
			t.Errorf("bank-0 in %s is Ready before init", cluster)
		}
	}
	if mark := b.runKubectl("use1", "-n", "kube-system", "get", "configmap", "quorate-sandbox", "-o",
		"jsonpath={.data.sandbox}/{.data.cluster}"); mark != "it/use1" {
		t.Errorf("the marker is %q", mark)
	}
	b.waitFor("endpoints with host names", func() bool {
		slices := b.runKubectl("use1", "get", "endpointslices", "-l", "kubernetes.io/service-name=bank", "-o",
			"jsonpath={.items[*].endpoints[*].hostname} {.items[*].endpoints[*].addresses[0]}")
		return strings.Contains(slices, "bank-0") && strings.Contains(slices, "bank-1") && strings.Contains(slices, "10.64.0.")
	})
}

func testExecOutputAndExitCodes(t *testing.T, b *sandboxTestbed) {
	run := func(args ...string) (string, string, int) {
		return b.runCommand(filepath.Join(b.toolsDir, "kubectl"), b.kubectlArgs("use1",
			append([]string{"exec", "bank-0", "--", "cockroach"}, args...))...)
	}
	id := []string{"sql", "--insecure", "--host=bank-0.use1.bank", "--format=csv", "--execute=SELECT crdb_internal.cluster_id()"}
	if _, stderr, code := run(id...); code != 1 || !strings.Contains(stderr, "cannot dial server") {
		t.Errorf("sql before init: %d, %q", code, stderr)
	}
	if out, stderr, code := run("init", "--insecure", "--host=bank-0.use1.bank:26257"); code != 0 ||
		out != "Cluster successfully initialized\n" {
		t.Errorf("init: %d, %q, %q", code, out, stderr)
	}
	if _, stderr, code := run("init", "--insecure", "--host=bank-0.use1.bank"); code != 1 ||
		!strings.Contains(stderr, "already been initialized") {
		t.Errorf("a second init: %d, %q", code, stderr)
	}
	b.waitForPodsReady("use1", "bank-0", "bank-1")
	b.waitForPodsReady("euw1", "bank-0", "bank-1")
	if out, _, code := run(id...); code != 0 || len(strings.Fields(out)) != 2 {
		t.Errorf("the cluster's id: %d, %q", code, out)
	}
	if out, _, code := run("node", "status", "--ranges", "--format=csv", "--insecure"); code != 0 ||
		strings.Count(out, ",true,true,") != 4 {
		t.Errorf("node status of both clusters: %d, %q", code, out)
	}
}

// dbStateOutput is the subset of the output of `sandbox db state` that the test reads.
type dbStateOutput struct {
	Databases []struct {
		InitsAccepted int `json:"inits_accepted"`
		Nodes         []struct {
			NodeID  int    `json:"node_id"`
			Cluster string `json:"cluster"`
			Pod     string `json:"pod"`
			Live    bool   `json:"live"`
		} `json:"nodes"`
	} `json:"databases"`
}

// liveNodeIDs maps cluster/pod to the node ID of every live node. It also asserts that the database was initialized exactly once.
func (b *sandboxTestbed) liveNodeIDs() map[string]int {
	b.t.Helper()
	var state dbStateOutput
	if err := json.Unmarshal([]byte(b.runSandbox("db", "state", "--output", "json")), &state); err != nil {
		b.t.Fatal(err)
	}
	if len(state.Databases) != 1 || state.Databases[0].InitsAccepted != 1 {
		b.t.Fatalf("want one database with one init: %+v", state)
	}
	live := map[string]int{}
	for _, node := range state.Databases[0].Nodes {
		if node.Live {
			live[node.Cluster+"/"+node.Pod] = node.NodeID
		}
	}
	return live
}

func testRestartedPodKeepsNodeID(t *testing.T, b *sandboxTestbed) {
	before, address, uid := b.liveNodeIDs(), b.getPodField("euw1", "bank-1", "{.status.podIP}"), b.getPodField("euw1", "bank-1",
		"{.metadata.uid}")
	b.runSandbox("db", "set", "--under-replicated-for", "1h")
	b.runKubectl("euw1", "delete", "pod", "bank-1")
	b.waitFor("another pod", func() bool { return b.getPodField("euw1", "bank-1", "{.metadata.uid}") != uid })
	b.waitForPodsReady("euw1", "bank-1")
	if newAddress := b.getPodField("euw1", "bank-1", "{.status.podIP}"); newAddress == address {
		t.Errorf("the new pod has the old address %s", newAddress)
	}
	if after := b.liveNodeIDs(); after["euw1/bank-1"] != before["euw1/bank-1"] {
		t.Errorf("node %d came back as %d", before["euw1/bank-1"], after["euw1/bank-1"])
	}
	status := func() string {
		return b.runKubectl("use1", "exec", "bank-0", "--", "cockroach", "node", "status", "--ranges", "--format=csv", "--insecure")
	}
	if out := status(); strings.Count(out, ",0,3\n") != 4 {
		t.Errorf("nothing is under-replicated after a restart: %s", out)
	}
	b.runSandbox("db", "set", "--under-replicated-for", "0s")
	if out := status(); strings.Count(out, ",0,0\n") != 4 {
		t.Errorf("something stays under-replicated: %s", out)
	}
}

func testBrokenImageNeverPulls(t *testing.T, b *sandboxTestbed) {
	b.runKubectl("use1", "run", "stuck", "--image=cockroachdb/cockroach:broken")
	b.waitFor("ImagePullBackOff", func() bool {
		return b.getPodField("use1", "stuck", "{.status.containerStatuses[0].state.waiting.reason}") == "ImagePullBackOff"
	})
	if phase := b.getPodField("use1", "stuck", "{.status.phase}"); phase != "Pending" {
		t.Errorf("its phase is %s", phase)
	}
	b.runKubectl("use1", "delete", "pod", "stuck")
}

func testStopAndStartCluster(t *testing.T, b *sandboxTestbed) {
	b.runSandbox("stop", "euw1")
	if _, _, code := b.runCommand(filepath.Join(b.toolsDir, "kubectl"), b.kubectlArgs("euw1", []string{"get", "nodes"})...); code == 0 {
		t.Error("a stopped cluster responds")
	}
	if live := b.liveNodeIDs(); len(live) != 4 {
		t.Errorf("with a control plane stopped, %v live", live)
	}
	b.runSandbox("start", "euw1")
	b.runKubectl("euw1", "delete", "pod", "bank-0")
	b.waitFor("a new pod to be simulated", func() bool { return len(b.liveNodeIDs()) == 4 })
	b.waitForPodsReady("euw1", "bank-0")
}

func testRebuildCluster(t *testing.T, b *sandboxTestbed) {
	identity := []string{"get", "namespace", "kube-system", "-o", "jsonpath={.metadata.uid}"}
	before := b.runKubectl("euw1", identity...)
	b.runSandbox("db", "set", "--dead-after", "1s") // Half of the nodes are lost, so there is no quorum until they are declared dead.
	b.runSandbox("stop", "use1")
	b.runSandbox("rebuild", "euw1")
	if _, _, code := b.runCommand(filepath.Join(b.toolsDir, "kubectl"), b.kubectlArgs("use1", []string{"get", "nodes"})...); code == 0 {
		t.Error("rebuilding one cluster started another")
	}
	b.runSandbox("start", "use1")
	if b.runKubectl("euw1", identity...) == before {
		t.Error("the rebuilt cluster is the same cluster")
	}
	if pods := b.runKubectl("euw1", "get", "pods,persistentvolumeclaims", "-A", "-o", "name"); pods != "" {
		t.Errorf("the rebuilt cluster is not empty: %s", pods)
	}
	b.waitForPodsReady("use1", "bank-0", "bank-1")
	b.deployDatabase("euw1")
	b.waitForPodsReady("euw1", "bank-0", "bank-1")
	b.runSandbox("db", "set", "--dead-after", "5m")
	if out := b.runKubectl("euw1", "exec", "bank-0", "--", "hostname"); out != "bank-0\n" { // The new API server trusts the kubelets.
		t.Errorf("a command in a pod printed %q", out)
	}
}

func testUpRestartsKilledProcesses(t *testing.T, b *sandboxTestbed) {
	nodes := b.liveNodeIDs()
	simulatorPID, err := os.ReadFile(filepath.Join(b.root, "sandboxes", "it", "player", "pid"))
	if err != nil {
		t.Fatal(err)
	}
	b.mustRun("kill", "-9", strings.TrimSpace(string(simulatorPID)))
	killed := b.findProcesses("it/places/use1", "etcd", "kube-apiserver")
	if len(killed) != 2 {
		t.Fatalf("processes of use1: %v", killed)
	}
	for _, process := range killed {
		b.mustRun("kill", "-9", strconv.Itoa(process.PID))
	}
	if _, _, code := b.runCommand(b.binary, "db", "state", "--name", "it"); code == 0 {
		t.Error("a killed simulator responds")
	}
	if out := b.runSandbox("status"); !strings.Contains(out, "broken") {
		t.Errorf("with two components killed: %s", out)
	}
	b.runSandbox("up")
	b.runSandbox("up")
	if after := b.liveNodeIDs(); len(after) != 4 || after["use1/bank-0"] != nodes["use1/bank-0"] {
		t.Errorf("nodes %v became %v", nodes, after)
	}
	b.waitForPodsReady("use1", "bank-0", "bank-1")
}

// findProcesses returns the processes with the given names that use dir, relative to the sandboxes directory.
func (b *sandboxTestbed) findProcesses(dir string, names ...string) []processes.Process {
	b.t.Helper()
	found, err := processes.FindByArgsUnderDir(filepath.Join(b.root, "sandboxes", dir), names...)
	if err != nil {
		b.t.Fatal(err)
	}
	return found
}

func testSecondSandboxIsIndependent(t *testing.T, b *sandboxTestbed) {
	// Kill `up` at several stages, as closing the terminal would. The next `up` and `down` must recover.
	for _, component := range []string{"etcd", "kube-apiserver", "kube-scheduler"} {
		cmd := exec.Command(b.binary, "up", "--name", "other", "--regions", "us-east1", "--zones-per-region", "1", "--nodes-per-zone", "1")
		cmd.Env = b.env
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		b.waitFor("the other sandbox to start", func() bool { return len(b.findProcesses("other", component)) > 0 })
		if err := cmd.Process.Kill(); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait() // It was killed.
		if component == "etcd" {
			b.mustRun(b.binary, "down", "--name", "other")
		}
		if remaining := b.findProcesses("other", component); component == "etcd" && len(remaining) > 0 {
			t.Errorf("processes of an interrupted up still run after down: %v", remaining)
		}
	}
	b.mustRun(b.binary, "up", "--name", "other")
	if out := b.mustRun(b.binary, "status", "--name", "other"); !strings.Contains(out, "running") {
		t.Errorf("the other sandbox: %s", out)
	}
	if all := b.findProcesses("other", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"); len(all) != 4 {
		t.Errorf("the other sandbox runs %v", all)
	}
	if live := b.liveNodeIDs(); len(live) != 4 {
		t.Errorf("the first sandbox was disturbed: %v", live)
	}
	b.mustRun(b.binary, "down", "--name", "other")
}

// An `up` that is killed while it creates a Service can leave the Service's IPAddress behind.
func testUpReleasesLeakedServiceIP(t *testing.T, b *sandboxTestbed) {
	readIP := []string{"-n", "kube-system", "get", "service", "kube-dns", "-o", "jsonpath={.spec.clusterIP}"}
	ip, file := b.runKubectl("use1", readIP...), filepath.Join(t.TempDir(), "ip.json")
	if err := os.WriteFile(file, []byte(b.runKubectl("use1", "get", "ipaddress", ip, "-o", "json")), 0o600); err != nil {
		t.Fatal(err)
	}
	b.runKubectl("use1", "-n", "kube-system", "delete", "service", "kube-dns")
	b.runKubectl("use1", "create", "-f", file)
	b.runSandbox("up")
	if recreated := b.runKubectl("use1", readIP...); recreated != ip {
		t.Errorf("kube-dns has IP %s, want %s", recreated, ip)
	}
}

func assertNoFilesOrProcessesRemain(t *testing.T, b *sandboxTestbed) {
	if entries, err := os.ReadDir(filepath.Join(b.root, "sandboxes")); err != nil || len(entries) != 0 {
		t.Errorf("directories are left: %v, %v", entries, err)
	}
	commands, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range commands {
		data, err := os.ReadFile(file)
		if err == nil && strings.Contains(string(data), filepath.Join(b.root, "sandboxes")) {
			t.Errorf("a process is left: %s", strings.ReplaceAll(string(data), "\x00", " "))
		}
		if err == nil && strings.HasPrefix(string(data), b.binary+"\x00play") {
			t.Errorf("a simulator is left: %s", strings.ReplaceAll(string(data), "\x00", " "))
		}
	}
}
