package e2e

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/query"
)

// Three clusters all use the domain cluster.local. Each has its own CoreDNS with the kubernetes plugin, and there is no quorate DNS
// server. After `dns stub --chain`, every CoreDNS resolves the replicas of all clusters.
func TestChainedCoreDNSResolvesAllClusters(t *testing.T) {
	servers.SkipUnlessEnabled(t)
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "chained")
	d.mustApply()
	const config = "coredns-chained"
	address, args := map[string]string{}, []string{"dns", "stub", "--chain", "--config-map", config, "--apply", "--auto-approve"}
	for _, cluster := range clusterNames {
		address[cluster] = servers.FreeAddress(t)
		d.createKubeSystemConfigMap(cluster, config, map[string]string{"Corefile": d.loopbackCorefile(cluster, address[cluster])})
		args = append(args, "--dns-address", cluster+"="+address[cluster])
	}
	d.expectExit(0, args...)
	pods := map[string]netip.Addr{}
	for _, cluster := range clusterNames {
		d.startCoreDNS(cluster, d.kubeSystemConfigValue(cluster, config, "Corefile"))
		pod, err := d.sandbox.clients[cluster].CoreV1().Pods("chained").Get(t.Context(), "chained-0", metav1.GetOptions{})
		if err != nil {
			t.Fatal(err)
		}
		pods[cluster] = netip.MustParseAddr(pod.Status.PodIP)
	}
	for _, resolver := range clusterNames {
		d.waitForResolution(address[resolver], "chained-0.chained.chained.svc.cluster.local.", pods[resolver])
		for _, target := range clusterNames {
			d.waitForResolution(address[resolver], fmt.Sprintf("chained-0.%s.chained.db.example.com.", target), pods[target])
		}
	}
}

// loopbackCorefile returns the Corefile for a cluster's DNS service on a loopback port.
func (d *testDeployment) loopbackCorefile(cluster, address string) string {
	return fmt.Sprintf(".:%d {\n    bind 127.0.0.1\n    errors\n    kubernetes cluster.local {\n        kubeconfig %s %s\n        ttl "+
		"1\n    }\n}\n",
		netip.MustParseAddrPort(address).Port(), d.sandbox.kubeconfig, cluster)
}

// startCoreDNS runs CoreDNS until the test finishes.
func (d *testDeployment) startCoreDNS(cluster, corefile string) {
	d.t.Helper()
	file := filepath.Join(d.dir, "Corefile."+cluster)
	if err := os.WriteFile(file, []byte(corefile), 0o600); err != nil {
		d.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	command := exec.CommandContext(ctx, os.Getenv(servers.CoreDNSEnvVar), "-conf", file)
	command.Stdout, command.Stderr = d.t.Output(), d.t.Output()
	if err := command.Start(); err != nil {
		cancel()
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() {
		cancel()
		_ = command.Wait() // it was killed
	})
}

// waitForResolution polls a DNS server until it resolves name to want.
func (d *testDeployment) waitForResolution(server, name string, want netip.Addr) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), waitTimeout)
	defer cancel()
	for {
		response, err := query.Client{Recursive: true}.LookupAddresses(ctx, server, name)
		if err == nil && len(response.Addresses) == 1 && response.Addresses[0] == want {
			return
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			d.t.Fatalf("%s answers %s with %v (%v), want %v", server, name, response, err, want)
		}
	}
}
