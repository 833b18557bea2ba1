package e2e

import (
	"context"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/dns/dnstest/servers"
	"quorate.dev/quorate/dns/query"
)

// bindDeployment is a deployment whose DNS records are published to a real BIND primary.
type bindDeployment struct {
	*testDeployment
	primary *servers.TestServer
}

// newBINDDeployment starts BIND with an empty zone, and makes it the topology's only publisher.
func newBINDDeployment(t *testing.T, h *sandboxHandle, name string, replicas int) *bindDeployment {
	t.Helper()
	servers.SkipUnlessEnabled(t)
	n := &bindDeployment{testDeployment: newTestDeployment(t, h, name)}
	n.primary = servers.Start(t, servers.BIND, servers.Config{Zone: n.dnsZone()})
	n.writeTopology(func(s *topologySettings) {
		s.Publish = rfc2136PublishYAML(n.primary, n.primary.KeyFile)
		for _, cluster := range clusterNames {
			s.Replicas[cluster] = replicas
		}
	})
	return n
}

// rfc2136PublishYAML returns the value of spec.dns.publish for one primary server and its TSIG key file.
func rfc2136PublishYAML(p *servers.TestServer, keyFile string) string {
	return fmt.Sprintf("[{rfc2136: {server: %q, keyName: %q, keyFile: %q}}]", p.Address, p.Key.Name, keyFile)
}

func (n *bindDeployment) dnsZone() string { return n.settings.Name + ".db.example.com." }

func (n *bindDeployment) replicaDNSName(cluster string, ordinal int) string {
	return fmt.Sprintf("%s-%d.%s.%s", n.settings.Name, ordinal, cluster, n.dnsZone())
}

var regionByCluster = map[string]string{"usw1": "us-west1", "use1": "us-east1", "euw1": "europe-west1"}

// transferZone returns the A records and the other records of the primary's zone by name. It omits SOA, NS, TSIG and the TXT ownership
// records.
func (n *bindDeployment) transferZone() (addresses, others map[string][]string) {
	n.t.Helper()
	host, port, _ := strings.Cut(n.primary.Address, ":")
	out, err := subprocess.Output(exec.CommandContext(n.t.Context(), "dig", "@"+host, "-p", port, "-k", n.primary.KeyFile, n.dnsZone(),
		"AXFR",
		"+noall", "+answer"))
	if err != nil {
		n.t.Fatal(err)
	}
	addresses, others = map[string][]string{}, map[string][]string{}
	for line := range strings.Lines(out) {
		fields := strings.Fields(line)
		switch {
		case len(fields) < 5 || strings.HasPrefix(line, ";"):
		case fields[3] == "A":
			addresses[fields[0]] = append(addresses[fields[0]], fields[4])
		case !slices.Contains([]string{"SOA", "NS", "TXT", "TSIG"}, fields[3]):
			others[fields[0]] = append(others[fields[0]], strings.Join(fields[3:], " "))
		}
	}
	for _, values := range addresses {
		slices.Sort(values)
	}
	return addresses, others
}

// lookupAddresses returns the addresses that a server has for a name, sorted and separated by spaces.
func lookupAddresses(ctx context.Context, address, name string) (string, error) {
	answer, err := query.Client{}.LookupAddresses(ctx, address, name)
	if err != nil {
		return "", err
	}
	var out []string
	for _, ip := range answer.Addresses {
		out = append(out, ip.String())
	}
	slices.Sort(out)
	return strings.Join(out, " "), nil
}

func (n *bindDeployment) seedDNSNames() []string {
	var out []string
	for i := range 5 {
		out = append(out, fmt.Sprintf("join-%d.%s", i, n.dnsZone()))
	}
	return out
}

// runNsupdate changes the zone as an administrator would.
func (n *bindDeployment) runNsupdate(lines ...string) {
	n.t.Helper()
	host, port, _ := strings.Cut(n.primary.Address, ":")
	script := fmt.Sprintf("server %s %s\nzone %s\n%s\nsend\n", host, port, n.dnsZone(), strings.Join(lines, "\n"))
	cmd := exec.CommandContext(n.t.Context(), "nsupdate", "-k", n.primary.KeyFile)
	cmd.Stdin = strings.NewReader(script)
	if out, err := cmd.CombinedOutput(); err != nil {
		n.t.Fatalf("nsupdate: %v\n%s%s", err, script, out)
	}
}

// startDNSSync runs `quorate dns sync` until the test finishes.
func (n *bindDeployment) startDNSSync(args ...string) quorateProcess {
	n.t.Helper()
	run := n.startQuorate(append([]string{"dns", "sync"}, args...)...)
	run.WaitForOutput(n.t, "", "syncing "+n.dnsZone())
	return run
}

// waitTimeout only keeps a test from hanging. It is generous because a busy machine can be ten times slower than an idle one.
const waitTimeout = 3 * time.Minute

// eventually polls check until it returns "", and fails the test after waitTimeout.
func eventually(t *testing.T, what string, check func() string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	for {
		problem := check()
		if problem == "" {
			return
		}
		select {
		case <-ctx.Done():
			t.Fatalf("%s: timed out after %s:\n%s", what, waitTimeout, problem)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// diffRecords returns one line for each name whose addresses differ.
func diffRecords(want, got map[string]string) string {
	var out []string
	for _, name := range slices.Sorted(maps.Keys(want)) {
		if got[name] != want[name] {
			out = append(out, fmt.Sprintf("%s is %q, want %q", name, got[name], want[name]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(got)) {
		if _, ok := want[name]; !ok {
			out = append(out, fmt.Sprintf("%s is %q, want no record", name, got[name]))
		}
	}
	return strings.Join(out, "\n")
}

// expectZoneMatches checks that the zone contains the wanted records, valid seed and SRV records, and nothing else.
func (n *bindDeployment) expectZoneMatches(want map[string]string, addresses []string) {
	n.t.Helper()
	listed, others := n.transferZone()
	got := map[string]string{}
	for name, values := range listed {
		got[name] = strings.Join(values, " ")
	}
	for _, seed := range n.seedDNSNames() {
		if !isReplicaAddress(want, n.settings.Name, got[seed]) {
			n.t.Errorf("%s is %q, which belongs to no replica", seed, got[seed])
		}
		if other, err := lookupAddresses(n.t.Context(), addresses[0], seed); err != nil || other != got[seed] {
			n.t.Errorf("%s is %q on one DNS server and %q on the other (%v)", seed, other, got[seed], err)
		}
		delete(got, seed)
	}
	if d := diffRecords(want, got); d != "" {
		n.t.Errorf("the zone:\n%s", d)
	}
	for name, values := range others {
		for _, value := range values {
			target := value[strings.LastIndex(value, " ")+1:]
			if !strings.HasPrefix(value, "SRV ") || want[target] == "" {
				n.t.Errorf("%s holds %s", name, value)
			}
		}
	}
	if gone := n.diffServedRecords(map[string]string{n.replicaDNSName("use1", 6): "", n.replicaDNSName("euw1", 99): ""},
		addresses...); gone != "" {
		n.t.Errorf("stale names: %s", gone)
	}
}

func isReplicaAddress(want map[string]string, deployment, address string) bool {
	for name, value := range want {
		if strings.HasPrefix(name, deployment+"-") && value == address {
			return true
		}
	}
	return false
}
