package serve_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	mdns "github.com/miekg/dns"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/serve"
)

// serverProcessEnvVar makes the test binary act as the DNS server of TestKill9. It holds the listen address, the state file and the notify
// targets.
const serverProcessEnvVar = "QUORATE_TEST_SERVE_PROCESS"

// runServerProcess runs that server. Each line on stdin is either "up", which makes the clusters reachable, or a new address for
// use1/bank-0.
func runServerProcess(t *testing.T, settings []string) {
	use1, euw1 := newFakeCluster(t, "use1"), newFakeCluster(t, "euw1")
	use1.down.Store(true)
	euw1.down.Store(true)
	transfers := serve.Transfers{AllowPrefixes: loopbackPrefixes}
	for _, address := range settings[2:] {
		transfers.NotifyTo = append(transfers.NotifyTo, serve.NotifyTarget{Address: address})
	}
	server, err := serve.New(t.Context(), serve.Config{
		Topology: bankTopology(), Sources: []serve.Source{use1.asSource(), euw1.asSource()}, Now: time.Now,
		Ports:     []dns.Port{{Name: "sql", Number: 26257}},
		Addresses: []netip.Addr{netip.MustParseAddr("127.0.0.1")}, Transfers: transfers, State: serve.StateFile(settings[1]),
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := server.Listen(t.Context(), settings[0]); err != nil {
		t.Fatal(err)
	}
	use1.addEndpoints(t, "slice")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		defer cancel() // the parent has exited
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			if lines.Text() == "up" {
				use1.down.Store(false)
				euw1.down.Store(false)
				continue
			}
			use1.updateSlice(t, newEndpointSlice("slice", "bank-headless", newSliceEndpoint("bank-0", lines.Text(), lines.Text())))
		}
	}()
	if err := server.Run(ctx); err != nil {
		t.Error(err)
	}
}

// serverProcess is a DNS server in a child process.
type serverProcess struct {
	address, state string
	notify         []string
	cmd            *exec.Cmd
	stdin          io.WriteCloser
}

func (k *serverProcess) start(t *testing.T) {
	t.Helper()
	k.cmd = exec.Command(os.Args[0], "-test.run=^TestKill9$")
	k.cmd.Env = append(os.Environ(), serverProcessEnvVar+"="+strings.Join(append([]string{k.address, k.state}, k.notify...), " "))
	var err error
	if k.stdin, err = k.cmd.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	if err := k.cmd.Start(); err != nil {
		t.Fatal(err)
	}
}

func (k *serverProcess) sigkill(t *testing.T) {
	t.Helper()
	if k.cmd == nil {
		return
	}
	if err := k.cmd.Process.Kill(); err != nil {
		t.Error(err)
	}
	_ = k.cmd.Wait() // returns "signal: killed"
	k.cmd = nil
}

func (k *serverProcess) sendCommand(t *testing.T, line string) {
	t.Helper()
	if _, err := fmt.Fprintln(k.stdin, line); err != nil {
		t.Fatal(err)
	}
}

// waitForAddressAndGetSerial waits until server resolves use1/bank-0 to address, and returns its SOA serial.
func waitForAddressAndGetSerial(t *testing.T, server, address string) (serial uint32) {
	t.Helper()
	client := mdns.Client{Timeout: time.Second}
	waitForCondition(t, server+" answers "+address, func() bool {
		a, _, err := client.Exchange(newQuery("bank-0.use1."+zoneOrigin, mdns.TypeA), server)
		soa, _, err2 := client.Exchange(newQuery(zoneOrigin, mdns.TypeSOA), server)
		if err != nil || err2 != nil || len(a.Answer) != 1 || len(soa.Answer) != 1 {
			return false
		}
		serial = soa.Answer[0].(*mdns.SOA).Serial
		return a.Answer[0].(*mdns.A).A.String() == address
	})
	return serial
}

// TestKill9 kills a server with unsaved changes and restarts it while all clusters are unreachable. It must serve the saved records with
// a higher serial, and the secondaries must follow. The name is repeated in serverProcess.start.
func TestKill9(t *testing.T) {
	if settings := strings.Fields(os.Getenv(serverProcessEnvVar)); len(settings) > 0 {
		runServerProcess(t, settings)
		return
	}
	servers.SkipUnlessEnabled(t)
	kinds := []servers.Kind{servers.BIND, servers.Knot, servers.NSD}
	if os.Getenv(servers.CoreDNSEnvVar) != "" {
		kinds = append(kinds, servers.CoreDNS)
	}
	k := &serverProcess{address: servers.FreeAddress(t), state: t.TempDir() + "/state.json"}
	for range kinds {
		k.notify = append(k.notify, servers.FreeAddress(t))
	}
	k.start(t)
	t.Cleanup(func() { k.sigkill(t) })
	k.sendCommand(t, "10.1.0.1")
	k.sendCommand(t, "up")
	waitForAddressAndGetSerial(t, k.address, "10.1.0.1")
	for i, kind := range kinds {
		servers.StartSecondary(t, kind, k.address, zoneOrigin, servers.DownstreamConfig{
			Address: k.notify[i],
			Extra:   fastRefreshOptions[kind],
		})
	}
	waitForSecondaries := func(address string) {
		t.Helper()
		serial := waitForAddressAndGetSerial(t, k.address, address)
		for i, kind := range kinds {
			waitForCondition(t, fmt.Sprintf("%s has serial %d", kind, serial), func() bool {
				return waitForAddressAndGetSerial(t,
					k.notify[i], address) == serial
			})
		}
	}
	waitForSecondaries("10.1.0.1")
	k.sendCommand(t, "10.1.1.1")
	waitForSecondaries("10.1.1.1")
	waitForCondition(t, "the state is kept", func() bool {
		data, err := os.ReadFile(k.state)
		return err == nil && strings.Contains(string(data), "10.1.1.1")
	})
	for i := range 60 { // serials outrun the clock, and few changes are saved
		k.sendCommand(t, fmt.Sprintf("10.1.2.%d", i))
		waitForAddressAndGetSerial(t, k.address, fmt.Sprintf("10.1.2.%d", i))
	}
	before := waitForAddressAndGetSerial(t, k.notify[0], "10.1.2.59") // this secondary must never see a lower serial
	k.sigkill(t)
	waitForAddressAndGetSerial(t, k.notify[0], "10.1.2.59") // it keeps serving
	data, err := os.ReadFile(k.state)
	if err != nil {
		t.Fatal(err)
	}
	known := "10.1.1.1"
	if _, rest, found := strings.Cut(string(data), `"ips":["10.1.2.`); found {
		last, _, _ := strings.Cut(rest, `"`)
		known = "10.1.2." + last
	}
	k.start(t)
	if after := waitForAddressAndGetSerial(t, k.address, known); int32(after-before) <= 0 { //nolint:gosec // serial arithmetic
		t.Errorf("serial %d follows %d", after, before)
	}
	waitForSecondaries(known)
	k.sendCommand(t, "10.1.3.1")
	k.sendCommand(t, "up")
	waitForSecondaries("10.1.3.1")
}
