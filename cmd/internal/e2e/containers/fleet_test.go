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

// fleet is the sandbox that all tests share, each with its own deployments.
type fleet struct {
	name, kubeconfig string
	clients          map[string]kubernetes.Interface
	pods, services   map[string][]string // by cluster: IPv4, then IPv6
}

var shared struct {
	once  sync.Once
	fleet *fleet
	err   error
}

// theFleet starts the sandbox on first use.
func theFleet(t *testing.T) *fleet {
	t.Helper()
	shared.once.Do(func() {
		f := &fleet{
			name: fmt.Sprintf("real-%d", os.Getpid()), clients: map[string]kubernetes.Interface{},
			pods: map[string][]string{}, services: map[string][]string{},
		}
		shared.fleet, shared.err = f, f.up()
	})
	if shared.err != nil {
		t.Fatal(shared.err)
	}
	return shared.fleet
}

func (f *fleet) up() error {
	if _, err := f.run(
		"up", "--runtime", "containers", "--nodes", "1", "--network-policies", "--dual-stack", "--cluster", "eu1=eu-central", "--cluster",
		"us1=us-east", "--cluster", "ap1=ap-south",
	); err != nil {
		return err
	}
	pause := filepath.Join(filepath.Dir(tools.kubectl), "pause")
	for ref, binaries := range map[string][]string{
		"quorate.test/quorate:test": {tools.quorate}, "quorate.test/sandbox:test": {tools.sandbox},
		"quorate.test/beacon:test": {pause, tools.nslookup},
	} {
		if _, err := f.run(append([]string{"load-image", ref}, binaries...)...); err != nil {
			return err
		}
	}
	path, err := f.run("kubeconfig")
	if err != nil {
		return err
	}
	f.kubeconfig = strings.TrimSpace(path)
	for _, cluster := range clusterNames {
		if err := f.connect(cluster); err != nil {
			return fmt.Errorf("connect to cluster %s: %w", cluster, err)
		}
	}
	return nil
}

// connect creates a client and reads the cluster's pod and Service CIDRs.
func (f *fleet) connect(cluster string) error {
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
	if len(nodes.Items) != 1 {
		return fmt.Errorf("%d nodes, want 1", len(nodes.Items))
	}
	services, err := client.NetworkingV1().ServiceCIDRs().Get(context.Background(), "kubernetes", metav1.GetOptions{})
	if err != nil {
		return err
	}
	f.pods[cluster], f.services[cluster] = nodes.Items[0].Spec.PodCIDRs, services.Spec.CIDRs
	if len(f.pods[cluster]) != 2 || len(f.services[cluster]) != 2 {
		return fmt.Errorf("pods have %v and services %v, want networks of IPv4 and IPv6", f.pods[cluster], f.services[cluster])
	}
	f.clients[cluster] = client
	return nil
}

// service returns the address with the given last byte in each of the cluster's Service CIDRs.
func (f *fleet) service(cluster string, last byte) []netip.Addr {
	var addresses []netip.Addr
	for _, network := range f.services[cluster] {
		bytes := netip.MustParsePrefix(network).Addr().AsSlice()
		bytes[len(bytes)-1] = last
		address, _ := netip.AddrFromSlice(bytes)
		addresses = append(addresses, address)
	}
	return addresses
}

func (f *fleet) command(args ...string) *exec.Cmd {
	return exec.Command(tools.sandbox, append([]string{args[0], "--name", f.name}, args[1:]...)...)
}

// run returns the command's standard output.
func (f *fleet) run(args ...string) (string, error) { return subprocess.Output(f.command(args...)) }

func (f *fleet) must(t *testing.T, args ...string) string {
	t.Helper()
	out, err := f.run(args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (f *fleet) kubectl(t *testing.T, cluster string, args ...string) subprocess.Result {
	t.Helper()
	return subprocess.Run(t, exec.CommandContext(t.Context(), tools.kubectl,
		append([]string{"--kubeconfig", f.kubeconfig, "--context", cluster}, args...)...))
}

// at starts a program in the background, on a sandbox host outside all clusters.
func (f *fleet) at(t *testing.T, place string, args ...string) *subprocess.Process {
	t.Helper()
	return subprocess.Start(t, f.command(append([]string{"run", "--at", place, "--"}, args...)...))
}

func downAll() {
	if shared.fleet == nil || os.Getenv("QUORATE_KEEP") != "" {
		return
	}
	if _, err := shared.fleet.run("down"); err != nil {
		fmt.Println(err)
	}
}
