package e2e

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/dns/query"
)

// A run queries the DNS server that the topology names, and no replica counts as ready while that server is unreachable. The server needs
// exactly the printed permissions.
func TestRunVerifiesRecordsOnStandaloneDNSServer(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "standing")
	d.createNamespaces()
	printed := d.grantRBACMode("dns-serve", "standing-names")
	dnsServer := *d
	var usage *permissionRecorder
	dnsServer.sandbox, usage = d.sandbox.impersonateUser(t, "standing-names")
	server := dnsServer.startQuorate("dns", "serve", "--listen", "127.0.0.1:0")
	address := server.WaitForSubmatch(t, regexp.MustCompile(`standing\.db\.example\.com\. at (\S+) `))
	d.writeTopology(func(s *topologySettings) { s.Authorities = fmt.Sprintf("[%q]", address) })
	if r := d.mustApply(); !strings.Contains(r.stderr, address) {
		t.Errorf("the run does not report which DNS server it queries:\n%s", r.stderr)
	}
	d.expectSteadyState()
	d.checkRecordFollowsPod(address)
	if err := server.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := server.Wait(); code != 0 {
		t.Errorf("dns serve exits with %d after an interrupt:\n%s", code, server.Output())
	}
	for _, cluster := range clusterNames {
		if unused := usage.unusedPermissions(cluster, printed[cluster].listPermissions()); len(unused) > 0 {
			t.Errorf("%s: permissions printed but never used:\n  %s", cluster, strings.Join(unused, "\n  "))
		}
	}
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1"; s.Timeout = "6s" })
	r := d.expectExit(1, "apply", "--auto-approve")
	if !strings.Contains(r.stderr, address) {
		t.Errorf("the run summary does not name the unreachable DNS server:\n%s", r.stderr)
	}
	if doc := d.readStatus(0); countReadyReplicas(doc) != 6 {
		t.Errorf("%d replicas are ready, want 6: without a DNS server at most one replica restarts, and it recovers",
			countReadyReplicas(doc))
	}
}

// checkRecordFollowsPod deletes a pod and waits until its name resolves to the new pod's address.
func (d *testDeployment) checkRecordFollowsPod(address string) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), waitTimeout)
	defer cancel()
	name := d.settings.Name + "-1.euw1." + d.settings.Name + ".db.example.com."
	before := d.lookupSingleAddress(ctx, address, name)
	pods := d.sandbox.clients["euw1"].CoreV1().Pods(d.settings.Name)
	if err := pods.Delete(ctx, d.settings.Name+"-1", metav1.DeleteOptions{}); err != nil {
		d.t.Fatal(err)
	}
	for {
		pod, err := pods.Get(ctx, d.settings.Name+"-1", metav1.GetOptions{})
		if err == nil && pod.Status.PodIP != "" && pod.Status.PodIP != before && d.lookupSingleAddress(ctx, address,
			name) == pod.Status.PodIP {
			return
		}
		select {
		case <-ctx.Done():
			d.t.Fatalf("%s still resolves to %s", name, before)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// lookupSingleAddress returns "" unless the name has exactly one address.
func (d *testDeployment) lookupSingleAddress(ctx context.Context, address, name string) string {
	d.t.Helper()
	answer, err := query.Client{}.LookupAddresses(ctx, address, name)
	if err != nil {
		d.t.Fatal(err)
	}
	if len(answer.Addresses) != 1 {
		return ""
	}
	return answer.Addresses[0].String()
}

// On a terminal, apply prompts for approval. Any answer other than yes changes nothing.
func TestApplyApprovalPrompt(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "asked")
	no := d.startOnTerminal("no\n", "apply")
	if code := no.Wait(); code != 14 || !strings.Contains(no.Output(), "'yes'") {
		t.Fatalf("exit %d after a no, want 14\n%s", code, no.Output())
	}
	if len(d.journalEntries()) != 0 {
		t.Error("a run started without approval")
	}
	stopped := d.startOnTerminal("yes\n", "apply")
	stopped.WaitForOutput(t, ".jsonl", "us-east1")
	stopped.ResizeTerminal(t, 60, 20)
	stopped.SendInput(t, "\x03")
	if code := stopped.Wait(); code != 14 {
		t.Fatalf("exit %d after an interrupt, want 14\n%s", code, stopped.Output())
	}
	expectCursorRestored(t, stopped.Output())
	yes := d.startOnTerminal("yes\n", "apply")
	if code := yes.Wait(); code != 0 {
		t.Fatalf("exit %d after a yes\n%s", code, yes.Output())
	}
	for _, want := range []string{"\x1b[3", "us-east1", "✓ "} {
		if !strings.Contains(yes.Output(), want) {
			t.Errorf("terminal output lacks %q:\n%s", want, yes.Output())
		}
	}
	expectCursorRestored(t, yes.Output())
	d.expectSteadyState()
}

// expectCursorRestored checks that the output hides the terminal's cursor and shows it again at the end.
func expectCursorRestored(t *testing.T, output string) {
	t.Helper()
	if shown, hidden := strings.LastIndex(output, "\x1b[?25h"), strings.LastIndex(output, "\x1b[?25l"); shown < hidden || hidden < 0 {
		t.Errorf("the terminal was not restored: %q", output)
	}
}
