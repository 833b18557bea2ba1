package containers

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// clusterNames lists the sandbox's clusters in rollout order, one per region.
var clusterNames = []string{"eu1", "us1", "ap1"}

// spareClusters replace lost regions. They are stopped until a test needs them.
var spareClusters = []clusterSettings{{Name: "us2", Region: "us-west", Replicas: 1}, {Name: "ap2", Region: "ap-east", Replicas: 1}}

// containerSandbox is a running sandbox. Most tests share one, each with its own deployments.
type containerSandbox struct {
	name, kubeconfig       string
	nodes                  int // per cluster
	clients                map[string]kubernetes.Interface
	podCIDRs, serviceCIDRs map[string][]string // by cluster: IPv4, then IPv6
}

var sandboxSingleton struct {
	once    sync.Once
	sandbox *containerSandbox
	err     error
}

// sharedSandbox starts the sandbox on first use.
func sharedSandbox(t *testing.T) *containerSandbox {
	t.Helper()
	skipUnlessConfigured(t)
	sandboxSingleton.once.Do(func() {
		f := newContainerSandbox("real")
		sandboxSingleton.sandbox, sandboxSingleton.err = f, f.startSharedClusters()
	})
	if sandboxSingleton.err != nil {
		t.Fatal(sandboxSingleton.err)
	}
	return sandboxSingleton.sandbox
}

// newContainerSandbox names the sandbox after this process, so that .ci/lib.sh can remove it if the process is killed.
func newContainerSandbox(prefix string) *containerSandbox {
	name := fmt.Sprintf("e2e-%s-p%d", prefix, os.Getpid())
	if os.Getenv("QUORATE_KEEP") != "" {
		name = strings.Replace(name, "e2e-", "kept-", 1)
	}
	return &containerSandbox{
		name: name, nodes: 1, clients: map[string]kubernetes.Interface{},
		podCIDRs: map[string][]string{}, serviceCIDRs: map[string][]string{},
	}
}

// startClusters starts the clusters in clusterNames, and loads quorate's image. upFlags are passed to `sandbox up`.
func (f *containerSandbox) startClusters(upFlags ...string) error {
	if _, err := f.runSandboxCLI(append([]string{
		"up", "--runtime", "containers", "--nodes", fmt.Sprint(f.nodes), "--cluster", "eu1=eu-central", "--cluster", "us1=us-east",
		"--cluster", "ap1=ap-south", "--kubernetes", os.Getenv("QUORATE_KUBERNETES"),
	}, upFlags...)...); err != nil {
		return err
	}
	if _, err := f.runSandboxCLI("load-image", "quorate.test/quorate:test", binaryPaths.quorate); err != nil {
		return err
	}
	path, err := f.runSandboxCLI("kubeconfig")
	if err != nil {
		return err
	}
	f.kubeconfig = strings.TrimSpace(path)
	for _, cluster := range clusterNames {
		if err := f.connectToCluster(cluster); err != nil {
			return fmt.Errorf("connect to cluster %s: %w", cluster, err)
		}
	}
	return nil
}

func (f *containerSandbox) startSharedClusters() error {
	flags, spares := []string{"--network-policies", "--dual-stack"}, spareClusters
	if os.Getenv("QUORATE_NO_SPARES") != "" { // they take a minute to start and stop, and the tests of CI's core use none
		spares = nil
	}
	for _, spare := range spares {
		flags = append(flags, "--cluster", spare.Name+"="+spare.Region)
	}
	if err := f.startClusters(flags...); err != nil {
		return err
	}
	pause := filepath.Join(filepath.Dir(binaryPaths.kubectl), "pause")
	for ref, binaries := range map[string][]string{
		"quorate.test/sandbox:test": {binaryPaths.sandbox}, "quorate.test/beacon:test": {pause, binaryPaths.nslookup},
	} {
		if _, err := f.runSandboxCLI(append([]string{"load-image", ref}, binaries...)...); err != nil {
			return err
		}
	}
	for _, spare := range spares {
		if err := f.connectToCluster(spare.Name); err != nil {
			return fmt.Errorf("connect to cluster %s: %w", spare.Name, err)
		}
		if _, err := f.runSandboxCLI("stop", spare.Name); err != nil {
			return err
		}
	}
	for cluster, pods := range f.podCIDRs {
		if services := f.serviceCIDRs[cluster]; len(pods) != 2 || len(services) != 2 {
			return fmt.Errorf("cluster %s: pods have %v and Services %v, want IPv4 and IPv6 networks", cluster, pods, services)
		}
	}
	return nil
}

// connectToCluster creates a client and reads the cluster's pod and Service CIDRs.
func (f *containerSandbox) connectToCluster(cluster string) error {
	rules := &clientcmd.ClientConfigLoadingRules{ExplicitPath: f.kubeconfig}
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(rules,
		&clientcmd.ConfigOverrides{CurrentContext: cluster}).ClientConfig()
	if err != nil {
		return err
	}
	config.QPS = -1
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	nodes, err := client.CoreV1().Nodes().List(context.Background(), metav1.ListOptions{})
	if err != nil {
		return err
	}
	if len(nodes.Items) != f.nodes {
		return fmt.Errorf("%d nodes, want %d", len(nodes.Items), f.nodes)
	}
	services, err := client.NetworkingV1().ServiceCIDRs().Get(context.Background(), "kubernetes", metav1.GetOptions{})
	if err != nil {
		return err
	}
	f.podCIDRs[cluster], f.serviceCIDRs[cluster] = nodes.Items[0].Spec.PodCIDRs, services.Spec.CIDRs
	f.clients[cluster] = client
	return nil
}

// runningClients returns the clients of all clusters except the spare ones, which are stopped.
func (f *containerSandbox) runningClients() map[string]kubernetes.Interface {
	clients := map[string]kubernetes.Interface{}
	for _, cluster := range clusterNames {
		clients[cluster] = f.clients[cluster]
	}
	return clients
}

// freeServiceBytes has the last bytes of the Service IPs that a test may choose: the rest of a /24 is allocated dynamically (KEP-3070).
// The API server has 1, the example profiles 8, and the cluster DNS 10. It is a queue, because a Service outlives its test for a moment.
var freeServiceBytes = func() chan byte {
	free := make(chan byte, 16)
	for _, b := range []byte{2, 3, 4, 5, 6, 7, 9, 11, 12, 13, 14, 15} {
		free <- b
	}
	return free
}()

// reserveServiceByte takes one of freeServiceBytes until the test ends.
func reserveServiceByte(t *testing.T) (reserved byte) {
	t.Helper()
	select {
	case reserved = <-freeServiceBytes:
		t.Cleanup(func() { freeServiceBytes <- reserved })
	default:
		t.Fatal("all static Service IPs are in use; lower -parallel")
	}
	return reserved
}

// serviceIPs returns the address with the given last byte in each of the cluster's Service CIDRs.
func (f *containerSandbox) serviceIPs(cluster string, lastByte byte) []netip.Addr {
	var addresses []netip.Addr
	for _, network := range f.serviceCIDRs[cluster] {
		bytes := netip.MustParsePrefix(network).Addr().AsSlice()
		bytes[len(bytes)-1] = lastByte
		address, _ := netip.AddrFromSlice(bytes)
		addresses = append(addresses, address)
	}
	return addresses
}

func (f *containerSandbox) sandboxCommand(args ...string) *exec.Cmd {
	return exec.Command(binaryPaths.sandbox, append([]string{args[0], "--name", f.name}, args[1:]...)...)
}

// runSandboxCLI returns the command's standard output.
func (f *containerSandbox) runSandboxCLI(args ...string) (string, error) {
	return subprocess.Output(f.sandboxCommand(args...))
}

func (f *containerSandbox) mustRunSandboxCLI(t *testing.T, args ...string) string {
	t.Helper()
	out, err := f.runSandboxCLI(args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (f *containerSandbox) kubectl(t *testing.T, cluster string, args ...string) subprocess.Result {
	t.Helper()
	return subprocess.Run(t, exec.CommandContext(t.Context(), binaryPaths.kubectl,
		append([]string{"--kubeconfig", f.kubeconfig, "--context", cluster}, args...)...))
}

// startOnExternalHost starts a program in the background, on a sandbox host outside all clusters.
func (f *containerSandbox) startOnExternalHost(t *testing.T, host string, args ...string) *subprocess.Process {
	t.Helper()
	return subprocess.Start(t, f.sandboxCommand(append([]string{"run", "--at", host, "--"}, args...)...))
}

// stopSharedSandbox must not be called by a parallel test. The next call of sharedSandbox starts a new sandbox.
func stopSharedSandbox() {
	if sandboxSingleton.sandbox != nil {
		sandboxSingleton.sandbox.stop()
	}
	sandboxSingleton.once, sandboxSingleton.sandbox = sync.Once{}, nil
}

func (f *containerSandbox) stop() {
	if os.Getenv("QUORATE_KEEP") != "" {
		return
	}
	if _, err := f.runSandboxCLI("down"); err != nil {
		fmt.Println(err)
	}
}
