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
func TestStandingNameServer(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "standing")
	b.makesNamespaces()
	printed := b.grant("dns-serve", "standing-names")
	nameServer := *b
	var record *recorder
	nameServer.sandbox, record = b.sandbox.as(t, "standing-names")
	server := nameServer.start("dns", "serve", "--listen", "127.0.0.1:0")
	address := server.Find(t, regexp.MustCompile(`standing\.db\.example\.com\. at (\S+) `))
	b.write(func(s *settings) { s.Authorities = fmt.Sprintf("[%q]", address) })
	if r := b.apply(); !strings.Contains(r.stderr, address) {
		t.Errorf("the run does not report which DNS server it queries:\n%s", r.stderr)
	}
	b.expectSettled()
	b.followsPod(address)
	if err := server.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := server.Wait(); code != 0 {
		t.Errorf("dns serve exits with %d after an interrupt:\n%s", code, server.Output())
	}
	for _, cluster := range clusterNames {
		if left := record.unused(cluster, printed[cluster].rights()); len(left) > 0 {
			t.Errorf("%s: permissions printed but never used:\n  %s", cluster, strings.Join(left, "\n  "))
		}
	}
	b.write(func(s *settings) { s.Image = "v25.4.1"; s.Timeout = "6s" })
	r := b.expect(1, "apply", "--auto-approve")
	if !strings.Contains(r.stderr, address) {
		t.Errorf("the run summary does not name the unreachable DNS server:\n%s", r.stderr)
	}
	if doc := b.status(0); ready(doc) != 6 {
		t.Errorf("%d replicas are ready, want 6: without a DNS server at most one replica restarts, and it recovers", ready(doc))
	}
}

// followsPod deletes a pod and waits until its name resolves to the new pod's address.
func (b *bank) followsPod(address string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	name := b.settings.Name + "-1.euw1." + b.settings.Name + ".db.example.com."
	before := b.ask(ctx, address, name)
	pods := b.sandbox.clients["euw1"].CoreV1().Pods(b.settings.Name)
	if err := pods.Delete(ctx, b.settings.Name+"-1", metav1.DeleteOptions{}); err != nil {
		b.t.Fatal(err)
	}
	for {
		pod, err := pods.Get(ctx, b.settings.Name+"-1", metav1.GetOptions{})
		if err == nil && pod.Status.PodIP != "" && pod.Status.PodIP != before && b.ask(ctx, address, name) == pod.Status.PodIP {
			return
		}
		select {
		case <-ctx.Done():
			b.t.Fatalf("%s still resolves to %s", name, before)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// ask returns "" unless the name has exactly one address.
func (b *bank) ask(ctx context.Context, address, name string) string {
	b.t.Helper()
	answer, err := query.Client{}.LookupAddresses(ctx, address, name)
	if err != nil {
		b.t.Fatal(err)
	}
	if len(answer.Addresses) != 1 {
		return ""
	}
	return answer.Addresses[0].String()
}

// On a terminal, apply prompts for approval. Any answer other than yes changes nothing.
func TestApproval(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "asked")
	no := b.startOnTerminal("no\n", "apply")
	if code := no.Wait(); code != 14 || !strings.Contains(no.Output(), "'yes'") {
		t.Fatalf("exit %d after a no, want 14\n%s", code, no.Output())
	}
	if len(b.journals()) != 0 {
		t.Error("a run started without approval")
	}
	stopped := b.startOnTerminal("yes\n", "apply")
	stopped.WaitFor(t, ".jsonl", "us-east1")
	stopped.Resize(t, 60, 20)
	stopped.Type(t, "\x03")
	if code := stopped.Wait(); code != 14 {
		t.Fatalf("exit %d after an interrupt, want 14\n%s", code, stopped.Output())
	}
	restored(t, stopped.Output())
	yes := b.startOnTerminal("yes\n", "apply")
	if code := yes.Wait(); code != 0 {
		t.Fatalf("exit %d after a yes\n%s", code, yes.Output())
	}
	for _, want := range []string{"\x1b[3", "us-east1", "✓ "} {
		if !strings.Contains(yes.Output(), want) {
			t.Errorf("terminal output lacks %q:\n%s", want, yes.Output())
		}
	}
	restored(t, yes.Output())
	b.expectSettled()
}

// restored checks that the output hides the terminal's cursor and shows it again at the end.
func restored(t *testing.T, output string) {
	t.Helper()
	if shown, hidden := strings.LastIndex(output, "\x1b[?25h"), strings.LastIndex(output, "\x1b[?25l"); shown < hidden || hidden < 0 {
		t.Errorf("the terminal was not restored: %q", output)
	}
}
