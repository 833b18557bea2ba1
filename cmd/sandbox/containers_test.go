//go:build linux

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// envContainers enables the test that starts real nodes. It takes about two minutes, excluding the build.
const envContainers = "QUORATE_CONTAINERS"

// etcdManifest deploys a single-member etcd with a PVC of the default StorageClass.
const etcdManifest = `
apiVersion: v1
kind: Service
metadata: {name: store}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: store}, ports: [{port: 2379}]}
---
apiVersion: v1
kind: Service
metadata: {name: front}
spec: {selector: {app: store}, ports: [{port: 2379}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store}
spec:
  serviceName: store
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      terminationGracePeriodSeconds: 2
      containers:
      - name: etcd
        image: %s
        imagePullPolicy: Never
        command: [etcd, --data-dir=/data/etcd, "--listen-client-urls=http://0.0.0.0:2379", "--advertise-client-urls=http://store-0.store:2379"]
        readinessProbe: {tcpSocket: {port: 2379}, periodSeconds: 1}
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
`

// TestContainersLifecycle runs a sandbox with real nodes from up to down, and verifies that the machine is unchanged afterwards.
func TestContainersLifecycle(t *testing.T) {
	b := newSandboxTestbed(t, envContainers, "--containers", "--kubernetes=newest") // the test expects zone labels on pods
	tags := []string{b.sandboxTag("it"), b.sandboxTag("other")}
	b.runSandbox("preflight") // The kernel loads modules on demand, and they add sysctls.
	before := snapshotMachine(t, tags...)
	b.runSandbox("up", "--runtime", "containers", "--nodes", "2", "--cluster", "use1=us-east1:us-east1-b,us-east1-c", "--cluster",
		"euw1=europe-west1:europe-west1-b", "--kubernetes=newest")
	for _, step := range []struct {
		name string
		run  func(*testing.T, *sandboxTestbed)
	}{
		{"real pods run, keep data and find each other", testPodsRunAndConnect},
		{"a partition drops traffic and heals", testPartitionAndHeal},
		{"a one-way partition", testOneWayPartition},
		{"a client runs in its own namespace", testClientHost},
		{"a single-binary image is on every node", testLoadImage},
		{"a broken network is repaired", testUpRecreatesBridge},
		{"a killed node recovers with its pods", testKilledNodeRestarts},
		{"a stopped region is unreachable and recovers with its data", testStoppedClusterRestarts},
		{"the host is unchanged while the sandbox runs", func(t *testing.T, _ *sandboxTestbed) {
			assertMachineUnchanged(t, before, snapshotMachine(t), "/proc/sys")
			assertMachineUnchanged(t, before, snapshotMachine(t), "mounts")
			assertMachineUnchanged(t, before, snapshotMachine(t), "nft")
			assertMachineUnchanged(t, before, snapshotMachine(t), "file")
		}},
		{"up recovers after kill -9 of all processes", testUpRecoversFromSIGKILL},
		{"an up that is killed midway leaves nothing after down", testDownCleansUpInterruptedUp},
	} {
		if !t.Run(step.name, func(t *testing.T) { b.t = t; step.run(t, b) }) {
			t.Fatal("the remaining results would be misleading")
		}
	}
	b.t = t
	if len(findCgroups(t, tags[0])) == 0 {
		t.Error("the cgroups of the running sandbox were not found")
	}
	b.runSandbox("down")
	b.runSandbox("down")
	assertNoFilesOrProcessesRemain(t, b)
	assertMachineUnchanged(t, before, snapshotMachine(t, tags...), "")
	assertNoCgroupsRemain(t, tags)
}

// sandboxTag returns the tag in the names of a sandbox's network links.
func (b *sandboxTestbed) sandboxTag(name string) string {
	b.t.Helper()
	dir, err := state.Paths{Cache: b.root, Sandboxes: filepath.Join(b.root, "sandboxes")}.SandboxDir(name)
	if err != nil {
		b.t.Fatal(err)
	}
	return dir.UniqueTag()
}

// etcdImage returns an etcd image that is loaded on every node.
func (b *sandboxTestbed) etcdImage() string {
	b.t.Helper()
	files, err := filepath.Glob(filepath.Join(b.toolsDir, "images", "etcd-*.tar"))
	if err != nil || len(files) == 0 {
		b.t.Fatalf("no etcd image in %s: %v", b.toolsDir, err)
	}
	return "quorate.test/etcd:" + strings.TrimSuffix(strings.TrimPrefix(filepath.Base(files[0]), "etcd-"), ".tar")
}

func (b *sandboxTestbed) etcdPodIP(cluster string) string {
	b.t.Helper()
	return b.getPodField(cluster, "store-0", "{.status.podIP}")
}

// runEtcdctl queries the member at address from the cluster's etcd pod, and reports whether the command succeeded.
func (b *sandboxTestbed) runEtcdctl(cluster, address string, args ...string) (out string, ok bool) {
	b.t.Helper()
	command := []string{
		"exec", "store-0", "--", "etcdctl", "--dial-timeout=2s", "--command-timeout=2s", "--endpoints=http://" + address + ":2379",
	}
	out, _, code := b.runCommand(filepath.Join(b.toolsDir, "kubectl"), b.kubectlArgs(cluster, append(command, args...))...)
	return out, code == 0
}

func (b *sandboxTestbed) assertConnectivity(from, to string, want bool) {
	b.t.Helper()
	if _, ok := b.runEtcdctl(from, b.etcdPodIP(to), "get", "key"); ok != want {
		b.t.Errorf("%s reaches %s: %t, want %t", from, to, ok, want)
	}
}

func testPodsRunAndConnect(t *testing.T, b *sandboxTestbed) {
	manifest := filepath.Join(b.root, "store.yaml")
	if err := os.WriteFile(manifest, fmt.Appendf(nil, etcdManifest, b.etcdImage()), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, cluster := range []string{"use1", "euw1"} {
		b.runKubectl(cluster, "apply", "-f", manifest)
	}
	for _, cluster := range []string{"use1", "euw1"} {
		b.waitForPodsReady(cluster, "store-0")
		if _, ok := b.runEtcdctl(cluster, "127.0.0.1", "put", "key", cluster); !ok {
			t.Errorf("%s rejects writes", cluster)
		}
	}
	if zone := b.getPodField("use1", "store-0", `{.metadata.labels.topology\.kubernetes\.io/zone}`); !strings.HasPrefix(zone, "us-east1-") {
		t.Errorf("the pod has zone %q", zone)
	}
	if zones := b.runKubectl("use1", "get", "nodes", "-o",
		`jsonpath={.items[*].metadata.labels.topology\.kubernetes\.io/zone} {.items[*].spec.podCIDR}`); zones != "us-east1-b us-east1-c "+
		"198.18.8.0/24 198.18.9.0/24" &&
		!strings.HasPrefix(zones, "us-east1-b us-east1-c 198.1") {
		t.Errorf("the zones were assigned as %q", zones)
	}
	if out, ok := b.runEtcdctl("use1", "front.default.svc.cluster.local", "get", "key"); !ok || !strings.Contains(out, "use1") {
		t.Errorf("by Service name: %q", out)
	}
	b.assertConnectivity("use1", "euw1", true)
	b.assertConnectivity("euw1", "use1", true)
	if logs := b.runKubectl("use1", "logs", "store-0"); !strings.Contains(logs, "etcd") {
		t.Errorf("logs: %q", logs)
	}
	if token := b.runKubectl("use1", "create", "token", "default"); strings.Count(token, ".") != 2 {
		t.Error("no token of a service account is issued")
	}
}

func testPartitionAndHeal(t *testing.T, b *sandboxTestbed) {
	b.runSandbox("partition", "use1", "euw1")
	b.assertConnectivity("use1", "euw1", false)
	b.assertConnectivity("euw1", "use1", false)
	if _, ok := b.runEtcdctl("euw1", "127.0.0.1", "get", "key"); !ok {
		t.Error("the API server of a partitioned cluster is unreachable from the host")
	}
	if out := b.runSandbox("status"); !strings.Contains(out, "partition: use1 and euw1") {
		t.Errorf("status does not report the partition:\n%s", out)
	}
	b.runSandbox("heal", "euw1", "use1")
	b.assertConnectivity("use1", "euw1", true)
	b.assertConnectivity("euw1", "use1", true)
	if _, stderr, code := b.runCommand(b.binary, "partition", "use1", "nowhere", "--name", "it"); code == 0 ||
		!strings.Contains(stderr, "nowhere") {
		t.Errorf("partition from an unknown side: %d, %q", code, stderr)
	}
}

func testOneWayPartition(t *testing.T, b *sandboxTestbed) {
	b.runSandbox("partition", "use1", "euw1", "--one-way")
	b.assertConnectivity("use1", "euw1", false)
	b.assertConnectivity("euw1", "use1", true)
	b.runSandbox("heal")
	b.assertConnectivity("use1", "euw1", true)
}

func testClientHost(t *testing.T, b *sandboxTestbed) {
	run := func(args ...string) (string, string, int) {
		return b.runCommand(b.binary, append([]string{"run", "--name", "it", "--at", "client", "--"}, args...)...)
	}
	readKey := func(cluster string) (string, string, int) {
		return run(filepath.Join(b.toolsDir, "etcd-"+strings.TrimPrefix(b.etcdImage(), "quorate.test/etcd:"), "etcdctl"),
			"--dial-timeout=2s", "--command-timeout=2s", "--endpoints=http://"+b.etcdPodIP(cluster)+":2379", "get", "key",
			"--print-value-only")
	}
	if out, stderr, code := readKey("use1"); code != 0 || strings.TrimSpace(out) != "use1" {
		t.Errorf("a client reads: %d, %q, %q", code, out, stderr)
	}
	if _, _, code := run("sh", "-c", "exit 7"); code != 7 {
		t.Errorf("the exit code is %d, want 7", code)
	}
	if out, _, code := run(filepath.Join(b.toolsDir, "kubectl"), "--kubeconfig", filepath.Join(b.root, "sandboxes", "it", "kubeconfig"),
		"--context", "euw1", "get", "--raw", "/readyz"); code != 0 || out != "ok" {
		t.Errorf("a client at the API server: %d, %q", code, out)
	}
	b.runSandbox("partition", "client", "use1")
	if _, _, code := readKey("use1"); code == 0 {
		t.Error("a partitioned client can read")
	}
	if _, _, code := readKey("euw1"); code != 0 {
		t.Error("a client partitioned from one cluster cannot read from the other")
	}
	b.runSandbox("heal")
	if _, _, code := readKey("use1"); code != 0 {
		t.Error("a client cannot read after the partition healed")
	}
}

func testLoadImage(t *testing.T, b *sandboxTestbed) {
	b.runSandbox("load-image", "quorate.test/mine:v1", filepath.Join(b.toolsDir, "pause"))
	for _, node := range []string{"euw1-n0", "euw1-n1"} {
		b.runKubectl("euw1", "run", "mine-"+node, "--image=quorate.test/mine:v1", "--image-pull-policy=Never", "--overrides",
			`{"spec":{"nodeName":"`+node+`","terminationGracePeriodSeconds":1}}`)
		b.waitForPodsReady("euw1", "mine-"+node)
		b.runKubectl("euw1", "delete", "pod", "mine-"+node)
	}
	if _, stderr, code := b.runCommand(b.binary, "load-image", "quorate.test/dynamic:v1", "/bin/sh", "--name", "it"); code == 0 ||
		!strings.Contains(stderr, "CGO_ENABLED=0") {
		t.Errorf("a dynamic binary: %d, %q", code, stderr)
	}
}

// assertRestartedWithData waits until the cluster's etcd pod has a new IP address and serves its previous data.
func (b *sandboxTestbed) assertRestartedWithData(cluster, previousIP string) {
	b.t.Helper()
	b.waitFor(cluster+"/store-0 at another address than "+previousIP, func() bool {
		address := b.etcdPodIP(cluster)
		return address != "" && address != previousIP
	})
	b.waitForPodsReady(cluster, "store-0")
	b.waitFor("the data of "+cluster, func() bool {
		out, ok := b.runEtcdctl(cluster, "127.0.0.1", "get", "key", "--print-value-only")
		return ok && strings.TrimSpace(out) == cluster
	})
}

func testUpRecreatesBridge(t *testing.T, b *sandboxTestbed) {
	bridge, err := netlink.LinkByName("qb" + b.sandboxTag("it"))
	if err != nil {
		t.Fatal(err)
	}
	if err := netlink.LinkDel(bridge); err != nil {
		t.Fatal(err)
	}
	b.runSandbox("up")
	b.assertConnectivity("use1", "euw1", true)
	b.assertConnectivity("euw1", "use1", true)
}

func testKilledNodeRestarts(t *testing.T, b *sandboxTestbed) {
	before, node := b.etcdPodIP("use1"), b.getPodField("use1", "store-0", "{.spec.nodeName}")
	b.runSandbox("kill", node)
	if out := b.runSandbox("status", "--output", "json"); !slices.Contains(stoppedHosts(t, out), node) {
		t.Errorf("status does not report node %s as down:\n%s", node, out)
	}
	b.runSandbox("start", "use1")
	b.assertRestartedWithData("use1", before)
}

func testStoppedClusterRestarts(t *testing.T, b *sandboxTestbed) {
	before := b.etcdPodIP("euw1")
	b.runSandbox("partition", "use1", "euw1")
	b.runSandbox("stop", "euw1")
	if out := b.runSandbox("status", "--output", "json"); !slices.Equal(stoppedHosts(t, out), []string{"euw1", "euw1-n0", "euw1-n1"}) {
		t.Errorf("after stop:\n%s", out)
	}
	b.runSandbox("start", "euw1")
	b.assertRestartedWithData("euw1", before)
	b.assertConnectivity("euw1", "use1", false) // The partition survives the restart.
	b.runSandbox("heal")
	b.assertConnectivity("euw1", "use1", true)
}
