package cli

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
)

const shopTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: shop}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.1
  storage: {size: 20Gi, className: standard}
  resources: {requests: {cpu: "2", memory: 8Gi}}
  survive: {failure: none, voters: 3}
  tls: {mode: disabled}
  locality: {zone: none}
  dns: {zone: shop.db.example.com, publish: [{serve: {listen: "127.0.0.1:5300"}}]}
  regions: [{name: paris, clusters: [{name: par1, replicas: 3}]}]
`

// A cluster accepts connections but never responds. Both commands report the timeout and start without it.
func TestServeAndSyncStartDespiteHungCluster(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"dns", "serve", "--listen", "127.0.0.1:0"}, {"dns", "sync", "--no-lease"}} {
		t.Run(args[1], func(t *testing.T) {
			t.Parallel()
			assertStartsDespiteHungCluster(t, args)
		})
	}
}

func assertStartsDespiteHungCluster(t *testing.T, args []string) {
	t.Helper()
	hung := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	kubeconfig := writeKubeconfig(t, map[string]string{"par1": startAPIServer(t, hung)})
	topology := writeTempFile(t, "topology.yaml", strings.Replace(shopTopology, "publish: [",
		`publish: [{rfc2136: {server: "127.0.0.1:1", keyName: quorate., keyEnv: KEY}}, `, 1))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	reader, writer := io.Pipe()
	code := make(chan int, 1)
	go func() {
		p := &process{in: strings.NewReader(""), out: io.Discard, err: writer, env: func(name string) string {
			return map[string]string{"KEY": "c2VjcmV0IG9mIHRoaXMgdGVzdCBhbG9uZQ=="}[name]
		}, now: time.Now}
		code <- p.runCommandLine(ctx, append(args, "-f", topology, "--kubeconfig", kubeconfig))
		_ = writer.Close()
	}()
	const startMarker = "shop.db.example.com." // both commands print the zone when they start
	var all strings.Builder
	for line := make([]byte, 4096); ; {
		n, err := reader.Read(line)
		all.Write(line[:n])
		if strings.Contains(all.String(), startMarker) {
			cancel()
		}
		if err != nil {
			break
		}
	}
	if got := <-code; got != ExitOK {
		t.Errorf("exit code %d", got)
	}
	before, _, _ := strings.Cut(all.String(), startMarker)
	if strings.Count(before, "par1") < 2 || !strings.Contains(before, context.DeadlineExceeded.Error()) {
		t.Errorf("expected a log of the awaited clusters, then a timeout for par1:\n%s", before)
	}
}

// The hint names the flag that sets the address.
func TestHintForAddressInUse(t *testing.T) {
	topology := &regions.Topology{
		Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{DNS: regions.DNS{Zone: "bank.db.example.com"}},
	}
	server, err := serve.New(t.Context(), serve.Config{Topology: topology, Now: time.Now})
	if err != nil {
		t.Fatal(err)
	}
	taken, err := serve.ListenHealth(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = taken.Close() }()
	address := taken.Addr().String()
	for flag, addresses := range map[string][2]string{"--listen": {address, "127.0.0.1:0"}, "--health": {"127.0.0.1:0", address}} {
		_, _, err := bindDNSAndHealth(t.Context(), server, topology.Spec.DNS.Zone, addresses[0], addresses[1])
		if err == nil || !strings.HasSuffix(nextStepHint(err), flag) {
			t.Errorf("%s: %v; next: %s", flag, err, nextStepHint(err))
		}
	}
}
