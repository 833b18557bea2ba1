package containers

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/planner/preflight"
)

// An etcd with networkPolicy is healthy on dual-stack clusters. Its ports are open only to the clients that the topology names, over both
// IPv4 and IPv6. Its DNS records have the address families of its Service.
func TestNetworkPolicyAdmitsOnlyAllowedClients(t *testing.T) {
	t.Parallel()
	d := newEtcdDeployment(t, "guarded")
	d.writeTopology(func(s *topologySettings) {
		s.Guarded, s.Families = true, "RequireDualStack"
		for i := range s.Clusters {
			c := &s.Clusters[i]
			c.DNSServer6, c.PodCIDR6 = d.sandbox.serviceIPs(c.Name, s.ServiceByte)[1].String(), d.sandbox.podCIDRs[c.Name][1]
		}
	})
	d.mustApply()
	for _, v := range probePods() {
		d.createProbePod(v)
	}
	d.expectOnlyAllowedConnections()
	d.waitForAddressFamilies(2)
	if problem := d.describeUnhealthyMember("ap1"); problem != "" {
		t.Error(problem)
	}
	d.expectEmptyPlan()
	if variants.All { // the members listen on both families, whichever are published
		d.writeTopology(func(s *topologySettings) { s.Families = "SingleStack" })
		d.mustApply()
		d.waitForAddressFamilies(1)
		d.expectOnlyAllowedConnections()
	}
}

// probePod is a pod in the database's namespace, with the ports that it may reach on the replica in eu1.
type probePod struct {
	name, cluster, label string
	allowedPorts         []string
}

// probePods includes a pod in another cluster. The CIDR rule that admits that cluster's replicas admits all its pods.
func probePods() []probePod {
	return []probePod{
		{"reader", "eu1", "reads", []string{"2379"}},
		{"watcher", "eu1", "watches", []string{"2381"}},
		{"stranger", "eu1", "", nil},
		{"neighbour", "us1", "", []string{"2379", "2380"}},
	}
}

// createProbePod starts a pod that can open connections, and that resolves names as the replicas do.
func (d *etcdDeployment) createProbePod(v probePod) {
	d.t.Helper()
	at := slices.IndexFunc(d.settings.Clusters, func(c clusterSettings) bool { return c.Name == v.cluster })
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: v.name, Namespace: d.settings.Name},
		Spec: corev1.PodSpec{
			DNSPolicy: corev1.DNSNone, DNSConfig: &corev1.PodDNSConfig{Nameservers: []string{d.settings.Clusters[at].DNSServer6}},
			TerminationGracePeriodSeconds: new(int64),
			Containers: []corev1.Container{
				{Name: "quorate", Image: "quorate.test/quorate:test", Args: []string{"probe", "listen", "--port", "9"}},
				{Name: "beacon", Image: "quorate.test/beacon:test"},
			},
		},
	}
	if v.label != "" {
		pod.Labels = map[string]string{v.label: d.settings.Name}
	}
	if _, err := d.sandbox.clients[v.cluster].CoreV1().Pods(pod.Namespace).Create(d.t.Context(), pod, metav1.CreateOptions{}); err != nil {
		d.t.Fatal(err)
	}
}

// expectOnlyAllowedConnections waits until every probe pod reaches exactly its allowed ports on all addresses of the replica in eu1. A
// client outside the clusters must reach none.
func (d *etcdDeployment) expectOnlyAllowedConnections() {
	d.t.Helper()
	addresses := d.podIPs("eu1")
	if len(addresses) != 2 {
		d.t.Fatalf("the replica has the addresses %v, want one of each family", addresses)
	}
	var targets []string
	for _, address := range addresses {
		for _, port := range []string{"2379", "2380", "2381"} {
			targets = append(targets, "tcp="+net.JoinHostPort(address, port))
		}
	}
	probe := append([]string{"probe", "reach"}, targets...)
	for _, v := range probePods() {
		eventually(d.t, v.name+" reaches the allowed ports", func() string {
			exec := []string{"exec", "-n", d.settings.Name, v.name, "-c", "quorate", "--", "/usr/local/bin/quorate"}
			return diffOpenPorts(d.sandbox.kubectl(d.t, v.cluster, append(exec, probe...)...), addresses, v.allowedPorts)
		})
	}
	outside := append([]string{"run", "--at", "client", "--", binaryPaths.quorate}, probe...)
	if problem := diffOpenPorts(subprocess.Run(d.t, d.sandbox.sandboxCommand(outside...)), addresses, nil); problem != "" {
		d.t.Errorf("a client outside of all clusters: %s", problem)
	}
}

// diffOpenPorts compares the probe's successful connections with the wanted ports on each address. It returns "" if they match.
func diffOpenPorts(r subprocess.Result, addresses, ports []string) string {
	var want, got []string
	for _, address := range addresses {
		for _, port := range ports {
			want = append(want, net.JoinHostPort(address, port))
		}
	}
	for _, answer := range preflight.ParseProbeResults(r.Stdout) {
		if answer.Error == "" {
			got = append(got, answer.Target)
		}
	}
	if r.Code == 0 && slices.Equal(got, want) {
		return ""
	}
	return fmt.Sprintf("%v are open, want %v:\n%s%s", got, want, r.Stdout, r.Stderr)
}

func (d *etcdDeployment) podIPs(cluster string) []string {
	d.t.Helper()
	pod, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.firstPodName(), metav1.GetOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	var all []string
	for _, ip := range pod.Status.PodIPs {
		all = append(all, ip.IP)
	}
	return all
}

// waitForAddressFamilies waits until every replica's name resolves to that many of its pod IPs, IPv4 first. It queries over IPv6 from a
// pod in eu1.
func (d *etcdDeployment) waitForAddressFamilies(families int) {
	d.t.Helper()
	for _, cluster := range clusterNames {
		want := d.podIPs(cluster)[:families]
		eventually(d.t, d.firstReplicaDNSName(cluster)+" has its addresses", func() string {
			r := d.sandbox.kubectl(d.t, "eu1", "exec", "-n", d.settings.Name, "reader", "-c", "beacon", "--", "/usr/local/bin/nslookup",
				d.firstReplicaDNSName(cluster)+".")
			var got []string
			_, answers, _ := strings.Cut(r.Stdout, "Name:")
			for line := range strings.Lines(answers) {
				if address, ok := strings.CutPrefix(line, "Address: "); ok {
					got = append(got, strings.TrimSpace(address))
				}
			}
			slices.SortFunc(got, func(a, b string) int { return len(a) - len(b) })
			if slices.Equal(got, want) {
				return ""
			}
			return fmt.Sprintf("%v, want %v: %s%s", got, want, r.Stdout, r.Stderr)
		})
	}
}
