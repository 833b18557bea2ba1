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

	"quorate.dev/quorate/cmd/internal/nameservers"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/matrix"
)

// The deployment's only DNS server is a BIND primary, which quorate updates.
func TestNamesInBIND(t *testing.T) {
	t.Parallel()
	n := newNamed(t, sandbox(t, "gate-on"), "bind", 4)
	if r := n.apply(); !strings.Contains(r.stderr, n.primary.Address) {
		t.Errorf("the run does not report where it writes DNS records:\n%s", r.stderr)
	}
	n.expectSettled()
	n.expectEmpty()
	n.judge(n.truths(), []string{n.primary.Address})
	n.verified()
	n.mended()
	n.muted()
	n.approved()
	n.capped()
	n.blindOfOne()
	n.podsComeBack()
}

// verified checks that `dns verify` passes, and that it reports records that were deleted externally.
func (n *named) verified() {
	n.t.Helper()
	asked := n.matrix(0)
	for _, column := range append([]string{"regions", "seeds"}, clusterNames...) {
		if len(asked.Rows) != 1 || asked.Rows[0].Kind != matrix.FromAuthority || asked.Rows[0].Cells[column].Asked == 0 {
			n.t.Errorf("expected only BIND to be queried for the records of %s: %+v", column, asked.Rows)
		}
	}
	// The sandbox's containers have no lookup tool, so the check from each cluster is reported as a failure.
	rows := n.matrix(1, "--from-clusters").Rows
	for _, cluster := range clusterNames {
		if !slices.ContainsFunc(rows, func(r matrix.Row) bool {
			return r.Kind == matrix.FromReplica && strings.Contains(r.From, cluster+" (bind-0)") &&
				strings.Contains(r.Problem, nameservers.NoLookupTool)
		}) {
			n.t.Errorf("queried in %s: %+v", cluster, rows)
		}
	}
	gone, service := n.replica("use1", 1), "_grpc._tcp."+n.zone()
	n.nsupdate("update delete "+gone+" A", "update delete "+service+" SRV")
	var wrong []string
	for _, hole := range n.matrix(1).Holes {
		if len(hole.Got) > 0 {
			n.t.Errorf("a deleted name still resolves: %+v", hole)
		}
		wrong = append(wrong, hole.Name)
	}
	if want := []string{gone, service}; !slices.Equal(slices.Sorted(slices.Values(wrong)), slices.Sorted(slices.Values(want))) {
		n.t.Errorf("incorrect records: %q, want %q", wrong, want)
	}
}

func (n *named) matrix(code int, args ...string) matrix.Document {
	n.t.Helper()
	var doc matrix.Document
	n.document(&doc, code, append([]string{"dns", "verify"}, args...)...)
	return doc
}

// mended checks that `dns plan` shows wrong records without changing the zone, and that `dns apply` fixes them.
func (n *named) mended() {
	n.t.Helper()
	n.nsupdate("update delete "+n.replica("euw1", 0)+" A", "update add "+n.replica("euw1", 0)+" 60 A 192.0.2.1")
	before := n.serial()
	r := n.expect(2, "dns", "plan", "--detailed-exitcode")
	for _, name := range []string{n.replica("use1", 1), n.replica("euw1", 0)} {
		if !strings.Contains(r.stdout, strings.TrimSuffix(name, ".")) {
			n.t.Errorf("the plan does not name %s:\n%s", name, r.stdout)
		}
	}
	n.expect(10, "dns", "apply")
	if n.serial() != before {
		n.t.Error("a plan, or an apply without approval, changed the zone")
	}
	n.expect(0, "dns", "apply", "--auto-approve")
	n.expect(0, "dns", "plan", "--detailed-exitcode")
	n.expect(0, "dns", "verify")
	n.judge(n.truths(), []string{n.primary.Address})
}

// muted uses a server that accepts connections but never responds. It must be named after a delay, and no plan may be printed meanwhile.
func (n *named) muted() {
	n.t.Helper()
	mute, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		n.t.Fatal(err)
	}
	defer mute.Close() //nolint:errcheck // nobody spoke over it
	publish := n.settings.Publish
	n.write(func(s *settings) { s.Publish = strings.ReplaceAll(publish, n.primary.Address, mute.Addr().String()) })
	run := n.start("dns", "plan", "--output", "json")
	run.WaitFor(n.t, mute.Addr().String(), n.zone()+"\n")
	if strings.Contains(run.Output(), "{") {
		n.t.Errorf("a plan is printed before the server has answered:\n%s", run.Output())
	}
	if err := run.Signal(syscall.SIGINT); err != nil {
		n.t.Fatal(err)
	}
	if code := run.Wait(); code != 14 {
		n.t.Errorf("exit %d after an interrupt:\n%s", code, run.Output())
	}
	n.write(func(s *settings) { s.Publish = publish })
}

// approved checks that `dns apply` fails if the plan has changed by the time it is approved.
func (n *named) approved() {
	n.t.Helper()
	first, second := n.replica("use1", 0), n.replica("euw1", 1)
	n.nsupdate("update delete " + first + " A")
	run := n.startOnTerminal("", "dns", "apply")
	run.WaitFor(n.t, "", "'yes'")
	n.nsupdate("update delete " + second + " A")
	before := n.serial()
	run.Type(n.t, "yes\n")
	if code := run.Wait(); code != 1 || n.serial() != before {
		n.t.Errorf("exit %d after the plan grew before approval:\n%s", code, run.Output())
	}
	run = n.startOnTerminal("yes\n", "dns", "apply")
	if code := run.Wait(); code != 0 {
		n.t.Errorf("exit %d after approval:\n%s", code, run.Output())
	}
	n.judge(n.truths(), []string{n.primary.Address})
}

// capped removes most replicas of a cluster, and checks that deleting their records requires --allow-deletes.
func (n *named) capped() {
	n.t.Helper()
	n.write(func(s *settings) { s.Replicas["euw1"] = 15 })
	extra := &played{n: n, cluster: "euw1", pods: make([]playedPod, 15)}
	for ordinal := 4; ordinal < 15; ordinal++ {
		extra.renew(ordinal)
	}
	api := n.sandbox.clients["euw1"].DiscoveryV1().EndpointSlices(n.settings.Name)
	for i := range slicesOfCluster {
		if _, err := api.Create(n.t.Context(), extra.slice(i), metav1.CreateOptions{}); err != nil {
			n.t.Fatal(err)
		}
	}
	n.expect(0, "dns", "apply", "--auto-approve")
	n.judge(n.truths(), []string{n.primary.Address})
	for i := range slicesOfCluster {
		if err := api.Delete(n.t.Context(), extra.slice(i).Name, metav1.DeleteOptions{}); err != nil {
			n.t.Fatal(err)
		}
	}
	n.write(func(s *settings) { s.Replicas["euw1"] = 4 })
	before := n.serial()
	for _, command := range [][]string{{"dns", "plan"}, {"dns", "apply", "--auto-approve"}} {
		r := n.expect(12, command...)
		if !strings.Contains(r.stdout+r.stderr, " 11 of ") || !strings.Contains(r.stderr, "--allow-deletes") {
			n.t.Errorf("%v:\n%s%s", command, r.stdout, r.stderr)
		}
	}
	if n.serial() != before {
		n.t.Error("a refused apply changed other records")
	}
	n.expect(0, "dns", "apply", "--auto-approve", "--allow-deletes")
	n.judge(n.truths(), []string{n.primary.Address})
}

// blindOfOne also checks that the records of the reachable clusters are still repaired.
func (n *named) blindOfOne() {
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
	seeing := n.sandbox
	n.sandbox = &sandboxHandle{name: seeing.name, kubeconfig: file, clients: seeing.clients}
	n.nsupdate("update delete " + n.replica("usw1", 2) + " A")
	var doc view.ZonesDocument
	r := n.document(&doc, 17, "dns", "plan")
	var changes []dns.Change
	for _, zone := range doc.Zones {
		changes = append(changes, zone.Changes...)
	}
	if doc.Unread["euw1"] == "" || len(changes) != 1 || changes[0].Action != dns.Create || changes[0].Name != n.replica("usw1", 2) {
		n.t.Errorf("plan with euw1 unreachable:\n%s%s", r.stdout, r.stderr)
	}
	n.expect(17, "dns", "apply", "--auto-approve")
	n.expect(17, "dns", "verify")
	n.sandbox = seeing
	n.judge(n.truths(), []string{n.primary.Address})
	n.expect(0, "dns", "plan", "--detailed-exitcode")
}

// podsComeBack deletes real pods, and checks that both `dns serve` and BIND return the addresses of their replacements.
func (n *named) podsComeBack() {
	n.t.Helper()
	both := n.followers()
	for i := range both {
		both[i].what = "pods deleted, " + both[i].what
	}
	for i := range 3 {
		for _, cluster := range clusterNames {
			n.deleted(cluster, i, both)
		}
	}
	for _, f := range both {
		f.report()
	}
	n.waitReachable()
	n.expectSettled()
	addresses := []string{both[0].address, both[1].address}
	eventually(n.t, "DNS records after pods were recreated", func() string { return n.differs(n.truths(), addresses...) })
	n.judge(n.truths(), addresses)
}

// deleted measures from the EndpointSlice event that carries the new pod's address.
func (n *named) deleted(cluster string, ordinal int, both []follower) {
	n.t.Helper()
	name := n.replica(cluster, ordinal)
	before := n.truth(cluster)[name]
	events := n.addressesSeen(cluster, name)
	pod, _, _ := strings.Cut(name, ".")
	if err := n.sandbox.clients[cluster].CoreV1().Pods(n.settings.Name).Delete(n.t.Context(), pod, metav1.DeleteOptions{}); err != nil {
		n.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(n.t.Context(), patience)
	defer cancel()
	for {
		select {
		case e := <-events:
			if e.address != "" && e.address != before {
				n.timed(e, name, both)
				return
			}
		case <-ctx.Done():
			n.t.Fatalf("%s was not recreated", name)
		}
	}
}

// addressSeen is a replica's address and the time at which a watch delivered it.
type addressSeen struct {
	when    time.Time
	address string
}

// addressesSeen streams a replica's addresses from EndpointSlice events until the test finishes.
func (n *named) addressesSeen(cluster, name string) <-chan addressSeen {
	n.t.Helper()
	stream, err := n.sandbox.clients[cluster].DiscoveryV1().EndpointSlices(n.settings.Name).Watch(n.t.Context(), metav1.ListOptions{})
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(stream.Stop)
	out := make(chan addressSeen, 100)
	go func() {
		for event := range stream.ResultChan() {
			s, ok := event.Object.(*discoveryv1.EndpointSlice)
			if !ok || event.Type == watch.Deleted {
				continue
			}
			for _, e := range s.Endpoints {
				ends := e.Conditions.Terminating != nil && *e.Conditions.Terminating
				if e.Hostname != nil && strings.HasPrefix(name, *e.Hostname+".") && !ends && len(out) < cap(out) {
					out <- addressSeen{time.Now(), e.Addresses[0]}
				}
			}
		}
	}()
	return out
}

// timed records how long each server takes to return the event's address.
func (n *named) timed(e addressSeen, name string, all []follower) {
	n.t.Helper()
	for _, f := range all {
		right, err := answered(n.t.Context(), f.address, name, e.address)
		if err != nil {
			n.t.Error(err)
			continue
		}
		f.add(right.Sub(e.when))
	}
}
