package e2e

import (
	"context"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/cmd/internal/dnsservers"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/matrix"
)

// The deployment's only DNS server is a BIND primary, which quorate updates.
func TestDNSRecordsPublishedToBIND(t *testing.T) {
	t.Parallel()
	n := newBINDDeployment(t, sharedSandbox(t, "gate-on"), "bind", 4)
	if r := n.mustApply(); !strings.Contains(r.stderr, n.primary.Address) {
		t.Errorf("the run does not report where it writes DNS records:\n%s", r.stderr)
	}
	n.expectSteadyState()
	n.expectEmptyPlan()
	n.expectZoneMatches(n.expectedZoneRecords(), []string{n.primary.Address})
	n.checkDNSVerify()
	n.checkDriftIsRepaired()
	n.checkUnresponsiveServerIsReported()
	n.checkStaleApprovalIsRejected()
	n.checkMassDeletionNeedsFlag()
	n.checkUnreachableClusterKeepsRecords()
	n.checkRecordsFollowRecreatedPods()
}

// checkDNSVerify checks that `dns verify` passes, and that it reports records that were deleted externally.
func (n *bindDeployment) checkDNSVerify() {
	n.t.Helper()
	report := n.runDNSVerify(0)
	for _, column := range append([]string{"regions", "seeds"}, clusterNames...) {
		if len(report.Rows) != 1 || report.Rows[0].Kind != matrix.FromDNSServer || report.Rows[0].Cells[column].Queried == 0 {
			n.t.Errorf("expected only BIND to be queried for the records of %s: %+v", column, report.Rows)
		}
	}
	// The sandbox's containers have no lookup tool, so the check from each cluster is reported as a failure.
	rows := n.runDNSVerify(1, "--from-clusters").Rows
	for _, cluster := range clusterNames {
		if !slices.ContainsFunc(rows, func(r matrix.Row) bool {
			return r.Kind == matrix.FromReplica && strings.Contains(r.From, cluster+" (bind-0)") &&
				strings.Contains(r.Problem, dnsservers.ReasonNoLookupTool)
		}) {
			n.t.Errorf("queried in %s: %+v", cluster, rows)
		}
	}
	deleted, service := n.replicaDNSName("use1", 1), "_grpc._tcp."+n.dnsZone()
	n.runNsupdate("update delete "+deleted+" A", "update delete "+service+" SRV")
	var wrong []string
	for _, hole := range n.runDNSVerify(1).Holes {
		if len(hole.Got) > 0 {
			n.t.Errorf("a deleted name still resolves: %+v", hole)
		}
		wrong = append(wrong, hole.Name)
	}
	if want := []string{deleted, service}; !slices.Equal(slices.Sorted(slices.Values(wrong)), slices.Sorted(slices.Values(want))) {
		n.t.Errorf("incorrect records: %q, want %q", wrong, want)
	}
}

func (n *bindDeployment) runDNSVerify(code int, args ...string) matrix.LookupReport {
	n.t.Helper()
	var doc matrix.LookupReport
	n.runForJSON(&doc, code, append([]string{"dns", "verify"}, args...)...)
	return doc
}

// checkDriftIsRepaired checks that `dns plan` shows wrong records without changing the zone, and that `dns apply` fixes them.
func (n *bindDeployment) checkDriftIsRepaired() {
	n.t.Helper()
	n.runNsupdate("update delete "+n.replicaDNSName("euw1", 0)+" A", "update add "+n.replicaDNSName("euw1", 0)+" 60 A 192.0.2.1")
	before := n.zoneSerial()
	r := n.expectExit(2, "dns", "plan", "--detailed-exitcode")
	for _, name := range []string{n.replicaDNSName("use1", 1), n.replicaDNSName("euw1", 0)} {
		if !strings.Contains(r.stdout, strings.TrimSuffix(name, ".")) {
			n.t.Errorf("the plan does not name %s:\n%s", name, r.stdout)
		}
	}
	n.expectExit(10, "dns", "apply")
	if n.zoneSerial() != before {
		n.t.Error("a plan, or an apply without approval, changed the zone")
	}
	n.expectExit(0, "dns", "apply", "--auto-approve")
	n.expectExit(0, "dns", "plan", "--detailed-exitcode")
	n.expectExit(0, subprocess.RunbookArgs(n.t, "stale-dns", "dns verify")...)
	n.expectZoneMatches(n.expectedZoneRecords(), []string{n.primary.Address})
}

// checkUnresponsiveServerIsReported uses a server that accepts connections but never responds. It must be named after a delay, and no
// plan may be printed meanwhile.
func (n *bindDeployment) checkUnresponsiveServerIsReported() {
	n.t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		n.t.Fatal(err)
	}
	defer listener.Close() //nolint:errcheck // the listener carried no data
	publish := n.settings.Publish
	n.writeTopology(func(s *topologySettings) {
		s.Publish = strings.ReplaceAll(publish, n.primary.Address, listener.Addr().String())
	})
	run := n.startQuorate("dns", "plan", "--output", "json")
	run.WaitForOutput(n.t, listener.Addr().String(), n.dnsZone()+"\n")
	if strings.Contains(run.Output(), "{") {
		n.t.Errorf("a plan is printed before the server has answered:\n%s", run.Output())
	}
	if err := run.Signal(syscall.SIGINT); err != nil {
		n.t.Fatal(err)
	}
	if code := run.Wait(); code != 14 {
		n.t.Errorf("exit %d after an interrupt:\n%s", code, run.Output())
	}
	n.writeTopology(func(s *topologySettings) { s.Publish = publish })
}

// checkStaleApprovalIsRejected checks that `dns apply` fails if the plan has changed by the time it is approved.
func (n *bindDeployment) checkStaleApprovalIsRejected() {
	n.t.Helper()
	first, second := n.replicaDNSName("use1", 0), n.replicaDNSName("euw1", 1)
	n.runNsupdate("update delete " + first + " A")
	run := n.startOnTerminal("", "dns", "apply")
	run.WaitForOutput(n.t, "", "'yes'")
	n.runNsupdate("update delete " + second + " A")
	before := n.zoneSerial()
	run.SendInput(n.t, "yes\n")
	if code := run.Wait(); code != 1 || n.zoneSerial() != before {
		n.t.Errorf("exit %d after the plan grew before approval:\n%s", code, run.Output())
	}
	run = n.startOnTerminal("yes\n", "dns", "apply")
	if code := run.Wait(); code != 0 {
		n.t.Errorf("exit %d after approval:\n%s", code, run.Output())
	}
	n.expectZoneMatches(n.expectedZoneRecords(), []string{n.primary.Address})
}

// checkMassDeletionNeedsFlag removes most replicas of a cluster, and checks that deleting their records requires --allow-deletes.
func (n *bindDeployment) checkMassDeletionNeedsFlag() {
	n.t.Helper()
	n.writeTopology(func(s *topologySettings) { s.Replicas["euw1"] = 15 })
	extra := &fakeEndpoints{deployment: n, cluster: "euw1", pods: make([]fakePod, 15)}
	for ordinal := 4; ordinal < 15; ordinal++ {
		extra.assignNewPod(ordinal)
	}
	api := n.sandbox.clients["euw1"].DiscoveryV1().EndpointSlices(n.settings.Name)
	for i := range endpointSlicesPerCluster {
		if _, err := api.Create(n.t.Context(), extra.buildEndpointSlice(i), metav1.CreateOptions{}); err != nil {
			n.t.Fatal(err)
		}
	}
	n.expectExit(0, "dns", "apply", "--auto-approve")
	n.expectZoneMatches(n.expectedZoneRecords(), []string{n.primary.Address})
	for i := range endpointSlicesPerCluster {
		if err := api.Delete(n.t.Context(), extra.buildEndpointSlice(i).Name, metav1.DeleteOptions{}); err != nil {
			n.t.Fatal(err)
		}
	}
	n.writeTopology(func(s *topologySettings) { s.Replicas["euw1"] = 4 })
	before := n.zoneSerial()
	for _, command := range [][]string{{"dns", "plan"}, {"dns", "apply", "--auto-approve"}} {
		r := n.expectExit(12, command...)
		if !strings.Contains(r.stdout+r.stderr, " 11 of ") || !strings.Contains(r.stderr, "--allow-deletes") {
			n.t.Errorf("%v:\n%s%s", command, r.stdout, r.stderr)
		}
	}
	if n.zoneSerial() != before {
		n.t.Error("a refused apply changed other records")
	}
	n.expectExit(0, "dns", "apply", "--auto-approve", "--allow-deletes")
	n.expectZoneMatches(n.expectedZoneRecords(), []string{n.primary.Address})
}

// checkUnreachableClusterKeepsRecords also checks that the records of the reachable clusters are still repaired.
func (n *bindDeployment) checkUnreachableClusterKeepsRecords() {
	n.t.Helper()
	config, err := clientcmd.LoadFromFile(n.sandbox.kubeconfig)
	if err != nil {
		n.t.Fatal(err)
	}
	config.Clusters[config.Contexts["euw1"].Cluster].Server = "https://127.0.0.1:1"
	file := filepath.Join(n.dir, "blind")
	if err := clientcmd.WriteToFile(*config, file); err != nil {
		n.t.Fatal(err)
	}
	original := n.sandbox
	n.sandbox = &sandboxHandle{name: original.name, kubeconfig: file, clients: original.clients}
	n.runNsupdate("update delete " + n.replicaDNSName("usw1", 2) + " A")
	var doc view.DNSPlan
	r := n.runForJSON(&doc, 17, "dns", "plan")
	var changes []dns.Change
	for _, zone := range doc.Zones {
		changes = append(changes, zone.Changes...)
	}
	if doc.Unreachable["euw1"] == "" || len(changes) != 1 || changes[0].Action != dns.Create ||
		changes[0].Name != n.replicaDNSName("usw1", 2) {
		n.t.Errorf("plan with euw1 unreachable:\n%s%s", r.stdout, r.stderr)
	}
	n.expectExit(17, "dns", "apply", "--auto-approve")
	n.expectExit(17, "dns", "verify")
	n.sandbox = original
	n.expectZoneMatches(n.expectedZoneRecords(), []string{n.primary.Address})
	n.expectExit(0, "dns", "plan", "--detailed-exitcode")
}

// checkRecordsFollowRecreatedPods deletes real pods, and checks that both `dns serve` and BIND return the addresses of their replacements.
func (n *bindDeployment) checkRecordsFollowRecreatedPods() {
	n.t.Helper()
	targets := n.startDNSServeAndSync()
	for i := range targets {
		targets[i].label = "pods deleted, " + targets[i].label
	}
	for i := range 3 {
		for _, cluster := range clusterNames {
			n.deletePodAndMeasureLatency(cluster, i, targets)
		}
	}
	for _, f := range targets {
		f.reportAndCheckMedian()
	}
	n.waitUntilReachableAndReady()
	n.expectSteadyState()
	addresses := []string{targets[0].address, targets[1].address}
	eventually(n.t, "DNS records after pods were recreated", func() string {
		return n.diffServedRecords(n.expectedZoneRecords(),
			addresses...)
	})
	n.expectZoneMatches(n.expectedZoneRecords(), addresses)
}

// deletePodAndMeasureLatency measures from the EndpointSlice event that carries the new pod's address.
func (n *bindDeployment) deletePodAndMeasureLatency(cluster string, ordinal int, targets []measuredDNSServer) {
	n.t.Helper()
	name := n.replicaDNSName(cluster, ordinal)
	before := n.expectedReplicaRecords(cluster)[name]
	events := n.watchReplicaAddress(cluster, name)
	pod, _, _ := strings.Cut(name, ".")
	if err := n.sandbox.clients[cluster].CoreV1().Pods(n.settings.Name).Delete(n.t.Context(), pod, metav1.DeleteOptions{}); err != nil {
		n.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(n.t.Context(), waitTimeout)
	defer cancel()
	for {
		select {
		case e := <-events:
			if e.address != "" && e.address != before {
				n.recordLatencySinceEvent(e, name, targets)
				return
			}
		case <-ctx.Done():
			n.t.Fatalf("%s was not recreated", name)
		}
	}
}

// addressEvent is a replica's address and the time at which a watch delivered it.
type addressEvent struct {
	when    time.Time
	address string
}

// watchReplicaAddress streams a replica's addresses from EndpointSlice events until the test finishes.
func (n *bindDeployment) watchReplicaAddress(cluster, name string) <-chan addressEvent {
	n.t.Helper()
	stream, err := n.sandbox.clients[cluster].DiscoveryV1().EndpointSlices(n.settings.Name).Watch(n.t.Context(), metav1.ListOptions{})
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(stream.Stop)
	out := make(chan addressEvent, 100)
	go func() {
		for event := range stream.ResultChan() {
			s, ok := event.Object.(*discoveryv1.EndpointSlice)
			if !ok || event.Type == watch.Deleted {
				continue
			}
			for _, e := range s.Endpoints {
				terminating := e.Conditions.Terminating != nil && *e.Conditions.Terminating
				if e.Hostname != nil && strings.HasPrefix(name, *e.Hostname+".") && !terminating && len(out) < cap(out) {
					out <- addressEvent{time.Now(), e.Addresses[0]}
				}
			}
		}
	}()
	return out
}

// recordLatencySinceEvent records how long each server takes to return the event's address.
func (n *bindDeployment) recordLatencySinceEvent(e addressEvent, name string, all []measuredDNSServer) {
	n.t.Helper()
	for _, f := range all {
		resolvedAt, err := waitUntilResolved(n.t.Context(), f.address, name, e.address)
		if err != nil {
			n.t.Error(err)
			continue
		}
		f.addSample(resolvedAt.Sub(e.when))
	}
}
