//go:build soak

package containers

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/planner"
)

// The rendered overlays are installed with kubectl alone. quorate then only has to change field ownership, the partition, the member list
// and its own state. The clusters' DNS services reach the DNS server through a stub domain.
func TestInstallWithKubectlOnly(t *testing.T) {
	t.Parallel()
	d := newEtcdDeployment(t, "byhand")
	d.writeTopology(func(s *topologySettings) { s.PodDNS = "stubDomain" })
	rendered := filepath.Join(d.dir, "rendered")
	d.expectExit(0, "render", "-o", rendered)
	for _, c := range d.settings.Clusters {
		d.addCoreDNSStubDomain(c)
		if r := d.sandbox.kubectl(t, c.Name, "apply", "-k", filepath.Join(rendered, "overlays", c.Name)); r.Code != 0 {
			t.Fatalf("kubectl apply -k in %s: %s", c.Name, r.Stderr)
		}
		if r := d.sandbox.kubectl(t, c.Name, "create", "-f", filepath.Join(rendered, "founding", c.Name+".yaml")); r.Code != 0 {
			t.Fatalf("kubectl create -f in %s: %s", c.Name, r.Stderr)
		}
	}
	d.expectExit(0, "dns", "credentials")
	eventually(t, "the members have discovered each other and are ready", func() string {
		return d.describeUnhealthyMember("ap1") +
			d.describeUnreadyPods()
	})
	d.checkApplyOnlyAdoptsObjects()
	d.expectMembersMatchTopology()
	d.checkMemberRejoinsAtNewAddress()
}

// addCoreDNSStubDomain makes the cluster's CoreDNS forward the DNS zone to quorate's DNS server, as an administrator would.
func (d *etcdDeployment) addCoreDNSStubDomain(c clusterSettings) {
	d.t.Helper()
	maps := d.sandbox.clients[c.Name].CoreV1().ConfigMaps(metav1.NamespaceSystem)
	corefile, err := maps.Get(d.t.Context(), "coredns", metav1.GetOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	previous := corefile.Data["Corefile"]
	change := func(text string) {
		corefile.Data["Corefile"] = text
		if corefile, err = maps.Update(d.t.Context(), corefile, metav1.UpdateOptions{}); err != nil {
			d.t.Fatal(err)
		}
		if r := d.sandbox.kubectl(d.t, c.Name, "rollout", "restart", "deployment/coredns", "-n", metav1.NamespaceSystem); r.Code != 0 {
			d.t.Fatal(r.Stderr)
		}
		if r := d.sandbox.kubectl(d.t, c.Name, "rollout", "status", "deployment/coredns", "-n", metav1.NamespaceSystem, "--timeout",
			"60s"); r.Code != 0 {
			d.t.Fatal(r.Stderr)
		}
	}
	change(fmt.Sprintf("%s.db.example.com:53 {\n    errors\n    forward . %s\n}\n%s", d.settings.Name, c.DNSServer, previous))
}

// checkApplyOnlyAdoptsObjects checks that the plan after `kubectl apply -k` has only bookkeeping steps, and that applying it restarts no
// pod.
func (d *etcdDeployment) checkApplyOnlyAdoptsObjects() {
	d.t.Helper()
	uids := d.podAndContainerIDs()
	plan := d.mustPlan()
	d.t.Logf("the plan after kubectl apply -k:\n%s", d.expectExit(0, "plan").Stdout)
	if s := plan.Summary; s.Create+s.Update+s.Delete+s.Disruptive+s.Added != 0 {
		d.t.Errorf("the plan would change objects or replicas: %+v", s)
	}
	for _, change := range plan.Objects {
		if change.Action != planner.ActionTakeOver {
			d.t.Errorf("%s %s in %s, want only a change of ownership", change.Action, change.Object, change.Cluster)
		}
	}
	bookkeeping := []planner.Kind{planner.KindNamespace, planner.KindApply, planner.KindPartition, planner.KindHook, planner.KindMemberList}
	for _, step := range plan.Steps {
		if !slices.Contains(bookkeeping, step.Kind) {
			d.t.Errorf("%s would change more than ownership, the partition and the records: %s", step.ID, step.Summary)
		}
	}
	d.mustApply()
	if after := d.podAndContainerIDs(); after != uids {
		d.t.Errorf("pods were replaced: %s before, %s after", uids, after)
	}
	d.expectEmptyPlan()
}

func (d *etcdDeployment) describeUnreadyPods() string {
	d.t.Helper()
	var names []string
	for _, cluster := range clusterNames {
		pod, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.firstPodName(), metav1.GetOptions{})
		if err != nil || !slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		}) {
			names = append(names, cluster+" is not ready")
		}
	}
	return strings.Join(names, ", ")
}

func (d *etcdDeployment) checkMemberRejoinsAtNewAddress() {
	d.t.Helper()
	previous := d.podIP("us1")
	if r := d.sandbox.kubectl(d.t, "us1", "delete", "pod", "-n", d.settings.Name, d.firstPodName()); r.Code != 0 {
		d.t.Fatal(r.Stderr)
	}
	eventually(d.t, "the member is reachable at its new address", func() string {
		if now := d.podIP("us1"); now == "" || now == previous {
			return "its address is " + now
		}
		return d.describeUnhealthyMember("eu1") + d.describeUnhealthyMember("us1")
	})
}
