package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/netip"
	"runtime"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions/kube/kubefake"
)

// childDNSServer is quorate's DNS server in its own process, like the servers that it is compared with. It uses a fake API server,
// because no sandbox can run this many pods. The fake's memory is not counted.
type childDNSServer struct {
	server         *serve.Server
	client         *kubefake.Clientset
	address        string
	baselineHeap   uint64 // heap bytes before the server started
	addressChanges int
}

// runChildDNSServer serves DNS until in is closed. When all replicas resolve, it prints its address and heap usage. For each input line, it
// changes a pod's address and prints how long the DNS record took to update.
func runChildDNSServer(ctx context.Context, replicas int, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := childDNSServer{client: kubefake.NewClientset(newEndpointSlices(replicas)...)}
	c.baselineHeap = liveHeapBytes()
	var err error
	c.server, err = serve.New(ctx, serve.Config{Topology: dnsTopology(replicas), Now: time.Now, Sources: []serve.Source{{
		Cluster: dnsCluster, Namespace: dnsDeployment, Client: c.client, Services: map[string]string{dnsDeployment: dnsDeployment},
	}}})
	if err != nil {
		return err
	}
	if c.address, err = c.server.Listen(ctx, "127.0.0.1:0"); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- c.server.Run(ctx) }()
	if err := c.waitForAddress(ctx, replicas-1, replicaAddress(replicas-1, 0)); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s %d\n", c.address, liveHeapBytes()-c.baselineHeap)
	for lines := bufio.NewScanner(in); lines.Scan(); {
		elapsed, err := c.changePodAddress(ctx)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "%d\n", elapsed)
	}
	cancel()
	return <-done
}

func liveHeapBytes() uint64 {
	runtime.GC()
	runtime.GC() // the second cycle frees pools and finalized objects
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// changePodAddress gives the first pod a new address and returns the time until the server resolves it.
func (c *childDNSServer) changePodAddress(ctx context.Context) (time.Duration, error) {
	c.addressChanges++
	slice := newEndpointSlice(0, endpointsPerSlice, 0)
	slice.Endpoints[0] = newEndpointSlice(0, 1, c.addressChanges).Endpoints[0]
	start := time.Now()
	if _, err := c.client.DiscoveryV1().EndpointSlices(dnsDeployment).Update(ctx, slice, metav1.UpdateOptions{}); err != nil {
		return 0, err
	}
	err := c.waitForAddress(ctx, 0, replicaAddress(0, c.addressChanges))
	return time.Since(start), err
}

// waitForAddress waits until a replica's name resolves to the address. It queries after each change of the DNS zone.
func (c *childDNSServer) waitForAddress(ctx context.Context, replica int, address string) error {
	want := netip.MustParseAddr(address)
	for {
		_, replaced := c.server.View()
		answer, err := query.Client{}.LookupAddresses(ctx, c.address, replicaDNSName(replica))
		if err == nil && slices.Equal(answer.Addresses, []netip.Addr{want}) {
			return nil
		}
		select {
		case <-replaced:
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s to resolve to %s: %w", replicaDNSName(replica), address, context.Cause(ctx))
		}
	}
}
