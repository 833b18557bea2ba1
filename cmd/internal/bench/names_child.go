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
	"k8s.io/client-go/kubernetes/fake"

	"quorate.dev/quorate/dns/query"
	"quorate.dev/quorate/dns/serve"
)

// child is quorate's DNS server in its own process, like the servers that it is compared with. It uses a fake API server, because no
// sandbox can run this many pods. The fake's memory is not counted.
type child struct {
	server  *serve.Server
	client  *fake.Clientset
	address string
	before  uint64 // heap bytes before the server started
	moved   int
}

// serveNames serves DNS until in is closed. When all replicas resolve, it prints its address and heap usage. For each input line, it
// changes a pod's address and prints how long the DNS record took to update.
func serveNames(ctx context.Context, replicas int, in io.Reader, out io.Writer) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c := child{client: fake.NewClientset(namesSlices(replicas)...)}
	c.before = heap()
	var err error
	c.server, err = serve.New(ctx, serve.Config{Topology: namesTopology(replicas), Now: time.Now, Sources: []serve.Source{{
		Cluster: namesCluster, Namespace: namesDeployment, Client: c.client, Services: map[string]string{namesDeployment: namesDeployment},
	}}})
	if err != nil {
		return err
	}
	if c.address, err = c.server.Listen(ctx, "127.0.0.1:0"); err != nil {
		return err
	}
	ended := make(chan error, 1)
	go func() { ended <- c.server.Run(ctx) }()
	if err := c.answers(ctx, replicas-1, namesAddress(replicas-1, 0)); err != nil {
		return err
	}
	fmt.Fprintf(out, "%s %d\n", c.address, heap()-c.before)
	for lines := bufio.NewScanner(in); lines.Scan(); {
		took, err := c.move(ctx)
		if err != nil {
			return err
		}
		fmt.Fprintf(out, "%d\n", took)
	}
	cancel()
	return <-ended
}

func heap() uint64 {
	runtime.GC()
	runtime.GC() // the second cycle frees pools and finalized objects
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}

// move gives the first pod a new address and returns the time until the server resolves it.
func (c *child) move(ctx context.Context) (time.Duration, error) {
	c.moved++
	slice := namesSlice(0, perSlice, 0)
	slice.Endpoints[0] = namesSlice(0, 1, c.moved).Endpoints[0]
	began := time.Now()
	if _, err := c.client.DiscoveryV1().EndpointSlices(namesDeployment).Update(ctx, slice, metav1.UpdateOptions{}); err != nil {
		return 0, err
	}
	err := c.answers(ctx, 0, namesAddress(0, c.moved))
	return time.Since(began), err
}

// answers waits until a replica's name resolves to the address. It queries after each change of the DNS zone.
func (c *child) answers(ctx context.Context, replica int, address string) error {
	want := netip.MustParseAddr(address)
	for {
		_, replaced := c.server.View()
		answer, err := query.Client{}.LookupAddresses(ctx, c.address, replicaName(replica))
		if err == nil && slices.Equal(answer.Addresses, []netip.Addr{want}) {
			return nil
		}
		select {
		case <-replaced:
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s to resolve to %s: %w", replicaName(replica), address, context.Cause(ctx))
		}
	}
}
