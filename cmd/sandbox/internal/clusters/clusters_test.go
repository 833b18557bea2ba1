package clusters

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/kubefake"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func newTestSpec() *state.Spec {
	ports := state.Ports{APIServer: 1, Etcd: 2, EtcdPeer: 3, ControllerManager: 4, Scheduler: 5, Kubelet: 7}
	return &state.Spec{Name: "s", FeatureGates: "MaxUnavailableStatefulSet=false", Clusters: []state.Cluster{
		{
			Name: "use1", Region: "us-east1", Zones: []string{"us-east1-b", "us-east1-c"}, NodesPerZone: 2, Ports: ports,
			PodCIDR: "10.64.0.0/16", ServiceCIDR: "10.128.0.0/16", NodeCIDR: "10.192.0.0/16",
		},
		{Name: "euw1", Region: "europe-west1", Zones: []string{"a"}, NodesPerZone: 1, NodeCIDR: "10.193.0.0/16"},
	}}
}

func newTestManager(t *testing.T) Manager {
	t.Helper()
	root := t.TempDir()
	dir, err := state.Paths{Cache: root, Sandboxes: root}.SandboxDir("s")
	if err != nil {
		t.Fatal(err)
	}
	return Manager{Dir: dir, Binaries: binaries.Set{Dir: `/path with "quotes"`}}
}

func TestControlPlaneFlagsMatchSpec(t *testing.T) {
	m, spec := newTestManager(t), newTestSpec()
	plane, err := m.controlPlaneConfig(spec, spec.Clusters[0])
	if err != nil {
		t.Fatal(err)
	}
	wanted := map[string][]string{
		"etcd":                    {"--listen-client-urls=http://127.0.0.1:2", "--listen-peer-urls=http://127.0.0.1:3"},
		"kube-apiserver":          {"--secure-port=1", "--etcd-servers=http://127.0.0.1:2", "--service-cluster-ip-range=10.128.0.0/16"},
		"kube-controller-manager": {"--secure-port=4", "--cluster-cidr=10.64.0.0/16"},
		"kube-scheduler":          {"--secure-port=5"},
	}
	for _, process := range plane.ComponentProcesses() {
		for _, flag := range wanted[process.Name] {
			if !slices.Contains(process.Args, flag) {
				t.Errorf("%s has no %s: %q", process.Name, flag, process.Args)
			}
		}
		if gates := slices.Contains(process.Args, "--feature-gates="+spec.FeatureGates); gates == (process.Name == "etcd") {
			t.Errorf("%s is given feature gates: %t", process.Name, gates)
		}
		if !strings.HasPrefix(process.Args[0], m.Binaries.Dir) || !strings.Contains(strings.Join(process.Args, " "),
			m.Dir.HostDir("use1")+"/") {
			t.Errorf("%s cannot be found again by %q", process.Name, process.Args)
		}
		delete(wanted, process.Name)
	}
	if len(wanted) > 0 {
		t.Errorf("missing: %v", wanted)
	}
}

func TestInitialClusterObjects(t *testing.T) {
	objects, err := initialClusterObjects("s", newTestSpec().Clusters[0])
	if err != nil {
		t.Fatal(err)
	}
	classes, markers, addresses := map[string]bool{}, 0, map[string]bool{}
	for _, object := range objects {
		switch o := object.(type) {
		case *storagev1.StorageClass:
			classes[o.Name] = o.Annotations["storageclass.kubernetes.io/is-default-class"] == "true"
		case *corev1.ConfigMap:
			markers++
			if o.Namespace != "kube-system" || o.Name != MarkerConfigMapName || o.Data["sandbox"] != "s" || o.Data["cluster"] != "use1" {
				t.Errorf("mark: %+v", o)
			}
		case *corev1.Node:
			addresses[o.Annotations[state.AnnotationNodeInternalIP]] = true
			if o.Labels[corev1.LabelTopologyRegion] != "us-east1" || !strings.Contains(o.Name, o.Labels[corev1.LabelTopologyZone]) {
				t.Errorf("node: %+v", o.ObjectMeta)
			}
		}
	}
	if len(addresses) != 4 || !addresses["10.192.0.1"] || markers != 1 || !classes["standard"] || classes["fast-ssd"] || len(classes) != 2 {
		t.Errorf("addresses %v, marks %d, classes %v", addresses, markers, classes)
	}
}

func TestKubeconfigIsSelfContainedWithContextPerCluster(t *testing.T) {
	m, spec := newTestManager(t), newTestSpec()
	for i := range spec.Clusters {
		spec.Clusters[i].Ports.APIServer = 6443 + i
	}
	if err := m.WriteKubeconfig(spec); err != nil {
		t.Fatal(err)
	}
	merged, err := clientcmd.LoadFromFile(m.Dir.KubeconfigFile())
	if err != nil {
		t.Fatal(err)
	}
	for name, server := range map[string]string{"use1": "https://127.0.0.1:6443", "euw1": "https://127.0.0.1:6444"} {
		context := merged.Contexts[name]
		if context == nil || merged.Clusters[context.Cluster].Server != server ||
			len(merged.Clusters[context.Cluster].CertificateAuthorityData) == 0 ||
			len(merged.AuthInfos[context.AuthInfo].ClientKeyData) == 0 {
			t.Errorf("context %s: %+v", name, context)
		}
	}
	if info, err := os.Stat(m.Dir.KubeconfigFile()); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("others can read the credentials: %v, %v", info.Mode(), err)
	}
}

func TestForEachClusterReportsAllFailures(t *testing.T) {
	err := ForEachCluster(newTestSpec().Clusters, func(c state.Cluster) error { return errors.New("no " + c.Name) })
	if err == nil || !strings.Contains(err.Error(), "no use1") || !strings.Contains(err.Error(), "no euw1") {
		t.Errorf("%v", err)
	}
}

func TestDownSucceedsWithoutSandbox(t *testing.T) {
	if err := newTestManager(t).Down(t.Context()); err != nil {
		t.Error(err)
	}
}

// Previous versions kept the component binaries in the sandbox's directory, some under names that are no longer used.
func TestDownKillsProcessesOfPreviousSandboxVersion(t *testing.T) {
	m := newTestManager(t)
	shell, err := exec.LookPath("sh")
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(m.Dir.Path, "former", "clusters", "use1", "bin", "node-controller")
	if err := os.MkdirAll(filepath.Dir(program), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(shell, program); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, "-c", "echo ready; while :; do read x; done <&1")
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() })
	if _, err := stdout.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() { _ = cmd.Wait(); close(exited) }()
	if err := m.Down(t.Context()); err != nil {
		t.Fatal(err)
	}
	select {
	case <-exited:
	case <-time.After(10 * time.Second):
		t.Error("a process of the previous version is still running")
	}
	if m.Dir.Exists() {
		t.Error("its directory is left")
	}
}

// Objects created before a restart do not prove that the controllers are running.
func TestWaitForControllerManagerRequiresRecreatedConfigMap(t *testing.T) {
	published := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: rootCAConfigMapName, Namespace: metav1.NamespaceDefault}}
	for name, works := range map[string]bool{"controllers": true, "none": false} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			client := kubefake.NewClientset(published.DeepCopy())
			reads := 0
			client.PrependReactor("get", "configmaps", func(clienttesting.Action) (bool, runtime.Object, error) {
				switch reads++; {
				case reads == 3 && works:
					return false, nil, client.Tracker().Add(published.DeepCopy())
				case reads == 5:
					cancel()
				}
				return false, nil, nil
			})
			if err := waitForControllerManager(ctx, client, "usw1"); (err == nil) != works {
				t.Errorf("got %v after %d polls", err, reads)
			}
		})
	}
}

func TestWaitForSchedulerRequiresNewDecision(t *testing.T) {
	decided := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "scheduler-check", Namespace: metav1.NamespaceDefault},
		Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled}}},
	}
	for _, works := range []bool{true, false} {
		ctx, cancel := context.WithCancel(t.Context())
		client := kubefake.NewClientset(decided.DeepCopy())
		client.PrependReactor("get", "pods", func(clienttesting.Action) (bool, runtime.Object, error) {
			cancel()
			return works, decided, nil
		})
		if err := waitForScheduler(ctx, client, "usw1"); (err == nil) != works {
			t.Errorf("the scheduler works: %t, got %v", works, err)
		}
		cancel()
	}
}

func TestZoneLabelGateIsSetOnlyWhereNeeded(t *testing.T) {
	for _, tt := range []struct{ version, gates, want string }{
		{"v1.34.3", "", "PodTopologyLabelsAdmission=true"},
		{"v1.34.3", "A=false", "PodTopologyLabelsAdmission=true,A=false"},
		{"v1.29.15", "", ""},
		{"v1.35.0", "A=false", "A=false"},
	} {
		spec := newTestSpec()
		spec.PrebuiltVersion, spec.FeatureGates = tt.version, tt.gates
		if plane, err := newTestManager(t).controlPlaneConfig(spec, spec.Clusters[0]); err != nil || plane.FeatureGates != tt.want {
			t.Errorf("%v: got %q, %v", tt, plane.FeatureGates, err)
		}
	}
}
