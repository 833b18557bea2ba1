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

const baseCorefile = ".:53 {\n    errors\n    kubernetes cluster.local\n    forward . /etc/resolv.conf\n    loop\n}\n"

// nodeLocalDNSCorefile configures a node-local cache that bypasses the cluster's DNS service for external names.
const nodeLocalDNSCorefile = "cluster.local:53 {\n    bind 169.254.20.10\n    forward . 10.96.0.10\n}\n.:53 {\n    bind 169.254.20.10\n" +
	"    forward " +
	". /etc/resolv.conf\n}\n"

// createKubeSystemConfigMap deletes the ConfigMap again when the test finishes.
func (d *testDeployment) createKubeSystemConfigMap(cluster, name string, data map[string]string) {
	d.t.Helper()
	api := d.sandbox.clients[cluster].CoreV1().ConfigMaps("kube-system")
	object := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: name}, Data: data}
	if _, err := api.Create(d.t.Context(), object, metav1.CreateOptions{}); err != nil {
		d.t.Fatal(err)
	}
	d.t.Cleanup(func() {
		if err := api.Delete(context.WithoutCancel(d.t.Context()), name, metav1.DeleteOptions{}); err != nil {
			d.t.Error(err)
		}
	})
}

// kubeSystemConfigValue returns "" if the ConfigMap or the key does not exist.
func (d *testDeployment) kubeSystemConfigValue(cluster, name, key string) string {
	d.t.Helper()
	object, err := d.sandbox.clients[cluster].CoreV1().ConfigMaps("kube-system").Get(d.t.Context(), name, metav1.GetOptions{})
	if err != nil && !apierrors.IsNotFound(err) {
		d.t.Fatal(err)
	}
	return object.Data[key]
}

// With exactly the printed permissions, `dns stub` adds the stub domain to three kinds of DNS configuration, detects external edits, and
// removes the entry again.
func TestDNSStubDomainAddAndRemove(t *testing.T) {
	t.Parallel()
	admin := newTestDeployment(t, sharedSandbox(t, "gate-on"), "stub")
	admin.writeTopology(func(*topologySettings) {})
	admin.createNamespaces()
	custom := baseCorefile + "import custom/*.server\n"
	admin.createKubeSystemConfigMap("usw1", "coredns", map[string]string{"Corefile": baseCorefile})
	admin.createKubeSystemConfigMap("use1", "coredns", map[string]string{"Corefile": custom})
	admin.createKubeSystemConfigMap("euw1", "kube-dns", map[string]string{"stubDomains": `{"example.org": ["192.0.2.1"]}`})
	caches := map[string]string{"use1": "node-local-dns", "usw1": "nodelocaldns"}
	for cluster, name := range caches {
		admin.createKubeSystemConfigMap(cluster, name, map[string]string{"Corefile": nodeLocalDNSCorefile})
	}
	printed := admin.grantRBACMode("dns-stub", "stub-user")
	d := *admin
	var usage *permissionRecorder
	d.sandbox, usage = admin.sandbox.impersonateUser(t, "stub-user")
	if got := d.stubDomainStates(1); !maps.Equal(got, map[string]stub.State{
		"usw1": stub.Absent, "use1": stub.Absent,
		"euw1": stub.Absent,
	}) {
		t.Errorf("checked: %v", got)
	}
	if r := d.expectExit(0, "dns", "stub", "--to", "10.0.0.53"); strings.Count(r.stdout, "    forward . 10.0.0.53") != 4 ||
		len(usage.writeRequests()) > 0 {
		t.Errorf("shown:\n%s%s\nwrote: %q", r.stdout, r.stderr, usage.writeRequests())
	}
	d.expectExit(0, "dns", "stub", "--to", "10.0.0.53", "--apply", "--auto-approve")
	d.expectExit(0, "dns", "stub", "--to", "10.0.0.53", "--check")
	written := d.kubeSystemConfigValue("usw1", "coredns", "Corefile")
	if !strings.HasPrefix(written, baseCorefile) || d.kubeSystemConfigValue("use1", "coredns", "Corefile") != custom ||
		!strings.Contains(d.kubeSystemConfigValue("use1", "coredns-custom", "quorate-stub.server"), "forward . 10.0.0.53") ||
		d.kubeSystemConfigValue("euw1", "kube-dns",
			"stubDomains") != `{"example.org": ["192.0.2.1"],"stub.db.example.com": ["10.0.0.53"]}` {
		t.Errorf("usw1:\n%s\neuw1: %s", written, d.kubeSystemConfigValue("euw1", "kube-dns", "stubDomains"))
	}
	for cluster, name := range caches {
		if got := d.kubeSystemConfigValue(cluster, name, "Corefile"); !strings.Contains(got,
			"    bind 169.254.20.10\n    cache 5\n    forward . 10.0.0.53") {
			t.Errorf("the cache of %s:\n%s", cluster, got)
		}
	}
	admin.overwriteCorefile(strings.Replace(written, "cache 5", "cache 500", 1))
	d.expectExit(12, "dns", "stub", "--to", "10.0.0.53")
	if got := d.stubDomainStates(1); !maps.Equal(got, map[string]stub.State{
		"usw1": stub.Edited, "use1": stub.Present,
		"euw1": stub.Present,
	}) {
		t.Errorf("after a manual edit: %v", got)
	}
	d.expectExit(12, "dns", "stub", "--remove", "--apply", "--auto-approve")
	d.expectExit(0, "dns", "stub", "--remove", "--apply", "--auto-approve", "--force")
	if d.kubeSystemConfigValue("usw1", "coredns", "Corefile") != baseCorefile || d.kubeSystemConfigValue("use1", "coredns-custom",
		"quorate-stub.server") != "" ||
		d.kubeSystemConfigValue("euw1", "kube-dns", "stubDomains") != `{"example.org": ["192.0.2.1"]}` ||
		d.kubeSystemConfigValue("use1", "node-local-dns", "Corefile") != nodeLocalDNSCorefile {
		t.Error("the entry was not fully removed")
	}
	admin.overwriteCorefile(baseCorefile + "stub.db.example.com {\n    whoami\n}\n")
	if r := d.expectExit(12, "dns", "stub", "--to", "10.0.0.53", "--apply", "--auto-approve"); !strings.Contains(r.stdout,
		"Corefile, line 7") {
		t.Errorf("a foreign block:\n%s%s", r.stdout, r.stderr)
	}
	unusedCounts := map[string]int{}
	for _, cluster := range clusterNames {
		for _, permission := range usage.unusedPermissions(cluster, printed[cluster].listPermissions()) {
			unusedCounts[permission]++
		}
	}
	for permission, clusters := range unusedCounts {
		if clusters == len(clusterNames) {
			t.Errorf("permission printed but used in no cluster: %s", permission)
		}
	}
	if err := admin.sandbox.clients["use1"].CoreV1().ConfigMaps("kube-system").Delete(t.Context(), "coredns-custom",
		metav1.DeleteOptions{}); err != nil {
		t.Error(err)
	}
}

// stubDomainStates returns the state of the entry in each cluster's DNS service, ignoring node-local caches.
func (d *testDeployment) stubDomainStates(code int) map[string]stub.State {
	d.t.Helper()
	var doc view.StubDomainReport
	d.runForJSON(&doc, code, "dns", "stub", "--to", "10.0.0.53", "--check")
	states := map[string]stub.State{}
	for _, c := range doc.Clusters {
		if _, isCache := states[c.Cluster]; !isCache {
			states[c.Cluster] = stub.State(c.State)
		}
	}
	return states
}

// overwriteCorefile simulates an external edit in usw1.
func (d *testDeployment) overwriteCorefile(text string) {
	d.t.Helper()
	api := d.sandbox.clients["usw1"].CoreV1().ConfigMaps("kube-system")
	object, err := api.Get(d.t.Context(), "coredns", metav1.GetOptions{})
	if err == nil {
		object.Data["Corefile"] = text
		_, err = api.Update(d.t.Context(), object, metav1.UpdateOptions{})
	}
	if err != nil {
		d.t.Fatal(err)
	}
}
