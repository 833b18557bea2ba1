package e2e

import (
	"context"
	"maps"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/dns/stub"
)

const stubCorefile = ".:53 {\n    errors\n    kubernetes cluster.local\n    forward . /etc/resolv.conf\n    loop\n}\n"

// stubCache configures a node-local cache that bypasses the cluster's DNS service for external names.
const stubCache = "cluster.local:53 {\n    bind 169.254.20.10\n    forward . 10.96.0.10\n}\n.:53 {\n    bind 169.254.20.10\n    forward " +
	". /etc/resolv.conf\n}\n"

// systemConfig deletes the ConfigMap again when the test finishes.
func (b *bank) systemConfig(cluster, name string, data map[string]string) {
	b.t.Helper()
	api := b.sandbox.clients[cluster].CoreV1().ConfigMaps("kube-system")
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: data}
	if _, err := api.Create(b.t.Context(), object, metav1.CreateOptions{}); err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() {
		if err := api.Delete(context.WithoutCancel(b.t.Context()), name, metav1.DeleteOptions{}); err != nil {
			b.t.Error(err)
		}
	})
}

// system returns "" if the ConfigMap or the key does not exist.
func (b *bank) system(cluster, name, key string) string {
	b.t.Helper()
	object, err := b.sandbox.clients[cluster].CoreV1().ConfigMaps("kube-system").Get(b.t.Context(), name, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		b.t.Fatal(err)
	}
	return object.Data[key]
}

// With exactly the printed permissions, `dns stub` adds the stub domain to three kinds of DNS configuration, detects external edits, and
// removes the entry again.
func TestStub(t *testing.T) {
	t.Parallel()
	admin := newBank(t, sandbox(t, "gate-on"), "stub")
	admin.write(func(*settings) {})
	admin.makesNamespaces()
	custom := stubCorefile + "import custom/*.server\n"
	admin.systemConfig("usw1", "coredns", map[string]string{"Corefile": stubCorefile})
	admin.systemConfig("use1", "coredns", map[string]string{"Corefile": custom})
	admin.systemConfig("euw1", "kube-dns", map[string]string{"stubDomains": `{"example.org": ["192.0.2.1"]}`})
	caches := map[string]string{"use1": "node-local-dns", "usw1": "nodelocaldns"}
	for cluster, name := range caches {
		admin.systemConfig(cluster, name, map[string]string{"Corefile": stubCache})
	}
	printed := admin.grant("dns-stub", "stub-user")
	b := *admin
	var record *recorder
	b.sandbox, record = admin.sandbox.as(t, "stub-user")
	if got := b.stubStates(1); !maps.Equal(got, map[string]stub.State{"usw1": stub.Absent, "use1": stub.Absent, "euw1": stub.Absent}) {
		t.Errorf("checked: %v", got)
	}
	if r := b.expect(0, "dns", "stub", "--to", "10.0.0.53"); strings.Count(r.stdout, "    forward . 10.0.0.53") != 4 ||
		len(record.writes()) > 0 {
		t.Errorf("shown:\n%s%s\nwrote: %q", r.stdout, r.stderr, record.writes())
	}
	b.expect(0, "dns", "stub", "--to", "10.0.0.53", "--apply", "--auto-approve")
	b.expect(0, "dns", "stub", "--to", "10.0.0.53", "--check")
	written := b.system("usw1", "coredns", "Corefile")
	if !strings.HasPrefix(written, stubCorefile) || b.system("use1", "coredns", "Corefile") != custom ||
		!strings.Contains(b.system("use1", "coredns-custom", "quorate-stub.server"), "forward . 10.0.0.53") ||
		b.system("euw1", "kube-dns", "stubDomains") != `{"example.org": ["192.0.2.1"],"stub.db.example.com": ["10.0.0.53"]}` {
		t.Errorf("usw1:\n%s\neuw1: %s", written, b.system("euw1", "kube-dns", "stubDomains"))
	}
	for cluster, name := range caches {
		if got := b.system(cluster, name, "Corefile"); !strings.Contains(got,
			"    bind 169.254.20.10\n    cache 5\n    forward . 10.0.0.53") {
			t.Errorf("the cache of %s:\n%s", cluster, got)
		}
	}
	admin.editStub(strings.Replace(written, "cache 5", "cache 500", 1))
	b.expect(12, "dns", "stub", "--to", "10.0.0.53")
	if got := b.stubStates(1); !maps.Equal(got, map[string]stub.State{"usw1": stub.Edited, "use1": stub.Present, "euw1": stub.Present}) {
		t.Errorf("after a manual edit: %v", got)
	}
	b.expect(12, "dns", "stub", "--remove", "--apply", "--auto-approve")
	b.expect(0, "dns", "stub", "--remove", "--apply", "--auto-approve", "--force")
	if b.system("usw1", "coredns", "Corefile") != stubCorefile || b.system("use1", "coredns-custom", "quorate-stub.server") != "" ||
		b.system("euw1", "kube-dns", "stubDomains") != `{"example.org": ["192.0.2.1"]}` ||
		b.system("use1", "node-local-dns", "Corefile") != stubCache {
		t.Error("the entry was not fully removed")
	}
	admin.editStub(stubCorefile + "stub.db.example.com {\n    whoami\n}\n")
	if r := b.expect(12, "dns", "stub", "--to", "10.0.0.53", "--apply", "--auto-approve"); !strings.Contains(r.stdout, "Corefile, line 7") {
		t.Errorf("a foreign block:\n%s%s", r.stdout, r.stderr)
	}
	left := map[string]int{}
	for _, cluster := range clusterNames {
		for _, right := range record.unused(cluster, printed[cluster].rights()) {
			left[right]++
		}
	}
	for right, clusters := range left {
		if clusters == len(clusterNames) {
			t.Errorf("permission printed but used in no cluster: %s", right)
		}
	}
	if err := admin.sandbox.clients["use1"].CoreV1().ConfigMaps("kube-system").Delete(t.Context(), "coredns-custom",
		metav1.DeleteOptions{}); err != nil {
		t.Error(err)
	}
}

// stubStates returns the state of the entry in each cluster's DNS service, ignoring node-local caches.
func (b *bank) stubStates(code int) map[string]stub.State {
	b.t.Helper()
	var doc view.Stub
	b.document(&doc, code, "dns", "stub", "--to", "10.0.0.53", "--check")
	states := map[string]stub.State{}
	for _, c := range doc.Clusters {
		if _, isCache := states[c.Cluster]; !isCache {
			states[c.Cluster] = stub.State(c.State)
		}
	}
	return states
}

// editStub simulates an external edit in usw1.
func (b *bank) editStub(text string) {
	b.t.Helper()
	api := b.sandbox.clients["usw1"].CoreV1().ConfigMaps("kube-system")
	object, err := api.Get(b.t.Context(), "coredns", metav1.GetOptions{})
	if err == nil {
		object.Data["Corefile"] = text
		_, err = api.Update(b.t.Context(), object, metav1.UpdateOptions{})
	}
	if err != nil {
		b.t.Fatal(err)
	}
}
