package e2e

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// preflight returns the checks that failed and those with warnings, as sorted cluster/check strings.
func (b *bank) preflight(code int, args ...string) (failed, doubtful []string) {
	b.t.Helper()
	var document struct {
		Format   string `json:"format_version"`
		Findings []struct{ Cluster, Check, Level, Message, Hint string }
	}
	r := b.expect(code, append([]string{"preflight", "--output", "json"}, args...)...)
	if err := json.Unmarshal([]byte(r.stdout), &document); err != nil || document.Format != "1.0" {
		b.t.Fatalf("%v, format %q:\n%s", err, document.Format, r.stdout)
	}
	for _, f := range document.Findings {
		switch f.Level {
		case "failed":
			failed = append(failed, f.Cluster+"/"+f.Check)
		case "warning":
			doubtful = append(doubtful, f.Cluster+"/"+f.Check)
		}
	}
	slices.Sort(failed)
	slices.Sort(doubtful)
	return slices.Compact(failed), slices.Compact(doubtful)
}

// Preflight finds the problems that would block an installation, warns about checks that it lacks permissions for, and changes nothing.
func TestPreflight(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "preflight")
	b.write(func(s *settings) { s.Replicas = each(3) })
	failed, doubtful := b.preflight(0)
	if len(failed)+len(doubtful) > 0 {
		t.Errorf("in a complete sandbox, %q failed and %q is inconclusive", failed, doubtful)
	}
	written, err := os.ReadFile(b.file())
	if err != nil {
		t.Fatal(err)
	}
	use1 := b.sandbox.clients["use1"].CoreV1()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "preflight"}}
	if _, err := use1.Namespaces().Create(t.Context(), namespace, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	quota := &corev1.ResourceQuota{
		ObjectMeta: metav1.ObjectMeta{Name: "small"},
		Spec: corev1.ResourceQuotaSpec{Hard: corev1.ResourceList{
			"requests.cpu": resource.MustParse("250m"), "pods": resource.MustParse("9"),
		}},
	}
	if _, err := use1.ResourceQuotas("preflight").Create(t.Context(), quota, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	text := string(written)
	for old, new := range map[string]string{
		"className: standard": "className: nosuch", "europe-west1-c]": "europe-west1-z]",
	} {
		text = strings.Replace(text, old, new, 1)
	}
	if err := os.WriteFile(b.file(), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := b.expect(12, "apply", "--auto-approve"); !strings.Contains(r.stderr, "ResourceQuota small") ||
		!strings.Contains(r.stderr, "250m") || !strings.Contains(r.stderr, "--skip-preflight") {
		t.Errorf("an installation that does not fit the clusters is not refused with a reason:\n%s", r.stderr)
	}
	if sets, err := b.sandbox.clients["use1"].AppsV1().StatefulSets("preflight").List(t.Context(), metav1.ListOptions{}); err != nil ||
		len(sets.Items) > 0 {
		t.Errorf("something was installed: %v, %v", sets.Items, err)
	}
	failed, _ = b.preflight(12)
	want := []string{"euw1/storage-class", "euw1/zones", "use1/quota", "use1/storage-class", "usw1/storage-class"}
	if !slices.Equal(failed, want) {
		t.Errorf("failed: %q, want %q", failed, want)
	}
	b.preflightWithout(written)
	b.probeEnds()
}

// probeEnds checks that probe pods are deleted after a failed image pull, an interrupt or a denied exec, and that a probe that could not
// run never counts as a success.
func (b *bank) probeEnds() {
	b.t.Helper()
	b.grant("probe", "preflight-probes")
	for _, user := range []string{"preflight-probes", "preflight-looks"} {
		as := *b
		as.sandbox, _ = b.sandbox.as(b.t, user)
		failed, _ := as.preflight(12, "--mode", "preflight", "--probe-image", "quorate.test/quorate:broken", "--probe-timeout", "1s")
		for _, cluster := range clusterNames {
			if !slices.Contains(failed, cluster+"/network") {
				b.t.Errorf("%s: the skipped network check of %s is not reported: %q", user, cluster, failed)
			}
		}
		b.noProbes()
	}
	p := b.start("preflight", "--probe-image", "quorate.test/quorate:broken")
	b.waitForProbes()
	if err := p.Signal(syscall.SIGINT); err != nil {
		b.t.Fatal(err)
	}
	if code := p.Wait(); code != 14 {
		b.t.Errorf("interrupted: exit %d, want 14\n%s", code, p.Output())
	}
	b.noProbes()
}

// probes returns the Jobs and pods of probes in all clusters and namespaces.
func (b *bank) probes(ctx context.Context) (names []string, err error) {
	chosen := metav1.ListOptions{LabelSelector: "quorate.dev/preflight=" + b.settings.Name}
	for _, cluster := range clusterNames {
		client := b.sandbox.clients[cluster]
		jobs, err := client.BatchV1().Jobs("").List(ctx, chosen)
		if err != nil {
			return nil, err
		}
		pods, err := client.CoreV1().Pods("").List(ctx, chosen)
		if err != nil {
			return nil, err
		}
		for _, job := range jobs.Items {
			names = append(names, cluster+"/job/"+job.Name)
		}
		for _, pod := range pods.Items {
			names = append(names, cluster+"/pod/"+pod.Name)
		}
	}
	return names, nil
}

func (b *bank) noProbes() {
	b.t.Helper()
	if left, err := b.probes(b.t.Context()); err != nil || len(left) > 0 {
		b.t.Errorf("leftover probe objects: %q, %v", left, err)
	}
}

// waitForProbes waits until every cluster has a probe Job and its pod.
func (b *bank) waitForProbes() {
	b.t.Helper()
	var there []string
	err := wait.PollUntilContextTimeout(b.t.Context(), 100*time.Millisecond, patience, true, func(ctx context.Context) (_ bool, err error) {
		there, err = b.probes(ctx)
		return len(there) == 2*len(clusterNames), err
	})
	if err != nil {
		b.t.Fatalf("waiting for the probe pods: %v; found %q", err, there)
	}
}

// preflightWithout runs preflight with exactly the permissions of its mode, and with too few.
func (b *bank) preflightWithout(good []byte) {
	b.t.Helper()
	if err := os.WriteFile(b.file(), good, 0o600); err != nil {
		b.t.Fatal(err)
	}
	for _, cluster := range []string{"usw1", "euw1"} {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "preflight"}}
		if _, err := b.sandbox.clients[cluster].CoreV1().Namespaces().Create(b.t.Context(), namespace, metav1.CreateOptions{}); err != nil {
			b.t.Fatal(err)
		}
	}
	printed := b.grant("preflight", "preflight-looks")
	b.grant("read-only", "preflight-reads")
	looker, reader := *b, *b
	var record *recorder
	looker.sandbox, record = b.sandbox.as(b.t, "preflight-looks")
	reader.sandbox, _ = b.sandbox.as(b.t, "preflight-reads")
	if failed, _ := looker.preflight(12, "--mode", "preflight"); !slices.Equal(failed, []string{"use1/quota"}) {
		b.t.Errorf("failed with preflight permissions: %q, want only the quota", failed)
	}
	for _, cluster := range clusterNames {
		if left := record.unused(cluster, printed[cluster].rights()); len(left) > 0 || len(record.writes()) > 0 {
			b.t.Errorf("%s: permissions printed but never used: %q; writes: %q", cluster, left, record.writes())
		}
	}
	failed, doubtful := reader.preflight(12)
	for _, cluster := range clusterNames {
		if !slices.Contains(failed, cluster+"/rights") {
			b.t.Errorf("%s: missing permissions were not detected: %q", cluster, failed)
		}
		for _, check := range []string{"storage-class", "capacity", "quota", "limit-range"} {
			if !slices.Contains(doubtful, cluster+"/"+check) {
				b.t.Errorf("%s: the skipped check %s is not reported: %q", cluster, check, doubtful)
			}
		}
	}
}
