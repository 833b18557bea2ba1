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
func TestWhoMayConnect(t *testing.T) {
	t.Parallel()
	d := newDeployment(t, "guarded", 15)
	d.write(func(s *settings) {
		s.Guarded, s.Families = true, "RequireDualStack"
		for i := range s.Clusters {
			c := &s.Clusters[i]
			c.DNSServer6, c.PodCIDR6 = d.fleet.service(c.Name, s.ServiceByte)[1].String(), d.fleet.pods[c.Name][1]
		}
	})
	d.apply()
	for _, v := range visitors() {
		d.invite(v)
	}
	d.connectAsAllowed()
	d.resolvesTo(2)
	if wrong := d.unhealthy("ap1"); wrong != "" {
		t.Error(wrong)
	}
	d.expectEmpty()
	if variants.All { // the members listen on both families, whichever are published
		d.write(func(s *settings) { s.Families = "SingleStack" })
		d.apply()
		d.resolvesTo(1)
		d.connectAsAllowed()
	}
}

// visitor is a pod in the database's namespace, with the ports that it may reach on the replica in eu1.
type visitor struct {
	name, cluster, label string
	ports                []string
}

// visitors includes a pod in another cluster. The CIDR rule that admits that cluster's replicas admits all its pods.
func visitors() []visitor {
	return []visitor{
		{"reader", "eu1", "reads", []string{"2379"}},
		{"watcher", "eu1", "watches", []string{"2381"}},
		{"stranger", "eu1", "", nil},
		{"neighbour", "us1", "", []string{"2379", "2380"}},
	}
}

// invite starts a pod that can open connections, and that resolves names as the replicas do.
func (d *deployment) invite(v visitor) {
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
	if _, err := d.fleet.clients[v.cluster].CoreV1().Pods(pod.Namespace).Create(d.t.Context(), pod, metav1.CreateOptions{}); err != nil {
		d.t.Fatal(err)
	}
}

// connectAsAllowed waits until every probe pod reaches exactly its allowed ports on all addresses of the replica in eu1. A client outside
// the clusters must reach none.
func (d *deployment) connectAsAllowed() {
	d.t.Helper()
	addresses := d.addresses("eu1")
	if len(addresses) != 2 {
		d.t.Fatalf("the replica has the addresses %v, want one of each family", addresses)
	}
	var questions []string
	for _, address := range addresses {
		for _, port := range []string{"2379", "2380", "2381"} {
			questions = append(questions, "tcp="+net.JoinHostPort(address, port))
		}
	}
	probe := append([]string{"probe", "reach"}, questions...)
	for _, v := range visitors() {
		eventually(d.t, v.name+" reaches the allowed ports", func() string {
			exec := []string{"exec", "-n", d.settings.Name, v.name, "-c", "quorate", "--", "/usr/local/bin/quorate"}
			return misjudged(d.fleet.kubectl(d.t, v.cluster, append(exec, probe...)...), addresses, v.ports)
		})
	}
	outside := append([]string{"run", "--at", "client", "--", tools.quorate}, probe...)
	if wrong := misjudged(subprocess.Run(d.t, d.fleet.command(outside...)), addresses, nil); wrong != "" {
		d.t.Errorf("a client outside of all clusters: %s", wrong)
	}
}

// misjudged compares the probe's successful connections with the wanted ports on each address. It returns "" if they match.
func misjudged(r subprocess.Result, addresses, ports []string) string {
	var want, got []string
	for _, address := range addresses {
		for _, port := range ports {
			want = append(want, net.JoinHostPort(address, port))
		}
	}
	for _, answer := range preflight.ReadAnswers(r.Stdout) {
		if answer.Error == "" {
			got = append(got, answer.Target)
		}
	}
	if r.Code == 0 && slices.Equal(got, want) {
		return ""
	}
	return fmt.Sprintf("%v are open, want %v:\n%s%s", got, want, r.Stdout, r.Stderr)
}

func (d *deployment) addresses(cluster string) []string {
	d.t.Helper()
	pod, err := d.fleet.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.pod(), metav1.GetOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	var all []string
	for _, ip := range pod.Status.PodIPs {
		all = append(all, ip.IP)
	}
	return all
}

// resolvesTo waits until every replica's name resolves to that many of its pod IPs, IPv4 first. It queries over IPv6 from a pod in eu1.
func (d *deployment) resolvesTo(families int) {
	d.t.Helper()
	for _, cluster := range clusterNames {
		want := d.addresses(cluster)[:families]
		eventually(d.t, d.name(cluster)+" has its addresses", func() string {
			r := d.fleet.kubectl(d.t, "eu1", "exec", "-n", d.settings.Name, "reader", "-c", "beacon", "--", "/usr/local/bin/nslookup",
				d.name(cluster)+".")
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
