//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// If the namespaces enforce the restricted Pod Security level, preflight and plan refuse pods that run as root before anything is
// created. Real API servers admit the pods of podSecurity: restricted.
func TestRestrictedPodSecurityNamespace(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "restricted")
	for _, cluster := range clusterNames {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{
			Name: "restricted", Labels: map[string]string{"pod-security.kubernetes.io/enforce": "restricted"},
		}}
		if _, err := d.sandbox.clients[cluster].CoreV1().Namespaces().Create(t.Context(), namespace, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if failed, _ := d.runPreflight(12); !slices.Equal(failed, []string{"euw1/pod-security", "use1/pod-security", "usw1/pod-security"}) {
		t.Errorf("preflight fails for %q", failed)
	}
	for _, r := range d.planWithExitCode(12).Refusals {
		if r.Code != "pods-refused" {
			t.Errorf("refused for %s: %s", r.Code, r.Message)
		}
	}
	d.expectExit(12, "apply", "--auto-approve")
	sets, err := d.sandbox.clients["use1"].AppsV1().StatefulSets("restricted").List(t.Context(), metav1.ListOptions{})
	if err != nil || len(sets.Items) > 0 {
		t.Errorf("%d StatefulSets were created, %v", len(sets.Items), err)
	}
	d.writeTopology(func(s *topologySettings) { s.PodSecurity = "restricted" })
	d.mustApply()
	d.expectSteadyState()
	d.checkOtherProfilesPassPodSecurity()
}

// checkOtherProfilesPassPodSecurity runs preflight for the etcd and generic profiles, with in-cluster DNS servers, in the same namespace.
func (d *testDeployment) checkOtherProfilesPassPodSecurity() {
	d.t.Helper()
	if err := os.Mkdir(filepath.Join(d.dir, "base"), 0o700); err != nil {
		d.t.Fatal(err)
	}
	for name, text := range map[string]string{
		"base/kustomization.yaml": "resources: [set.yaml]\n",
		"base/set.yaml": `apiVersion: apps/v1
kind: StatefulSet
metadata: {name: other}
spec:
  serviceName: other
  selector: {matchLabels: {app: other}}
  template:
    metadata: {labels: {app: other}}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 999, seccompProfile: {type: RuntimeDefault}}
      containers:
        - {name: db, image: "example.com/db:v1", securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}
---
apiVersion: v1
kind: Service
metadata: {name: other}
spec: {clusterIP: None, selector: {app: other}}
`,
	} {
		if err := os.WriteFile(filepath.Join(d.dir, name), []byte(text), 0o600); err != nil {
			d.t.Fatal(err)
		}
	}
	for profile, profileFields := range map[string]string{
		"etcd": "  image: example.com/etcd:v3.6.16\n  storage: {size: 1Gi, className: standard}\n  podSecurity: restricted\n  tls: " +
			"{mode: disabled}\n",
		"generic": "  base: ./base\n",
	} {
		text := "apiVersion: quorate.dev/v1alpha1\nkind: Topology\nmetadata: {name: other}\nspec:\n  profile: " + profile +
			"\n  namespace: restricted\n" + profileFields + `
  dns: {zone: other.db.example.com, publish: [{serve: {inCluster: {image: "example.com/quorate:v1", forwarder: "example.com/coredns:v1.15.0"}}}]}
  regions:
    - {name: us-east1, clusters: [{name: use1, replicas: 1, zones: [us-east1-a], dnsServers: [10.129.0.5], podCIDRs: [10.65.0.0/16]}]}
`
		if err := os.WriteFile(d.topologyPath(), []byte(text), 0o600); err != nil {
			d.t.Fatal(err)
		}
		var document struct {
			Findings []struct{ Check, Level, Message string }
		}
		d.runForJSON(&document, 0, "preflight")
		if !slices.ContainsFunc(document.Findings, func(f struct{ Check, Level, Message string }) bool {
			return f.Check == "pod-security" && f.Level == "ok" && strings.Contains(f.Message, "StatefulSet/restricted/other") &&
				strings.Contains(f.Message, "Deployment/restricted/quorate-dns-other")
		}) {
			d.t.Errorf("%s: the namespace rejects its pods: %+v", profile, document.Findings)
		}
	}
}
