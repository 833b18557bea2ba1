package kubelet

import (
	"net/netip"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
	corelisters "k8s.io/client-go/listers/core/v1"
	networkinglisters "k8s.io/client-go/listers/networking/v1"
	"k8s.io/client-go/tools/cache"

	"quorate.dev/quorate/cmd/sandbox/internal/cockroach"
	"quorate.dev/quorate/cmd/sandbox/internal/database"
	"quorate.dev/quorate/cmd/sandbox/internal/policies"
)

// network holds the caches that NetworkPolicy enforcement reads. They keep their last contents while the control plane is down.
type network struct {
	pods     corelisters.PodLister
	policies networkinglisters.NetworkPolicyLister
}

// watchPolicies starts watching NetworkPolicies, and re-evaluates connectivity whenever one changes.
func (w *work) watchPolicies() *network {
	informer := w.factory.Networking().V1().NetworkPolicies()
	changed := func(any) { w.session.player.reconnect() }
	_, _ = informer.Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{ // Fails only on a stopped informer.
		AddFunc: changed, UpdateFunc: func(_, object any) { changed(object) }, DeleteFunc: changed,
	})
	return &network{w.podLister, informer.Lister()}
}

// reconnect requeues the database pods whose readiness changed with their connectivity.
func (p *Player) reconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wakeChanged(p.now())
}

// apart reports whether a NetworkPolicy blocks connections between two database nodes in either direction.
func (p *Player) apart(a, b database.Replica) bool { return !p.opens(a, b) || !p.opens(b, a) }

// opens reports whether the egress policies of the source and the ingress policies of the destination both allow a connection.
func (p *Player) opens(from, to database.Replica) bool {
	_, port, _ := strings.Cut(to.Address, ":")
	number, err := strconv.ParseInt(port, 10, 32)
	if err != nil {
		return false
	}
	here, there := p.sessions[from.Cluster], p.sessions[to.Cluster]
	at := policies.Port{Protocol: "TCP", Number: int32(number)}
	return here.admits(here.end(from), here.end(to), networkingv1.PolicyTypeEgress, at) &&
		there.admits(there.end(to), there.end(from), networkingv1.PolicyTypeIngress, at)
}

// end returns a replica as this cluster's NetworkPolicies see it. A replica in another cluster is only an IP address.
func (s *session) end(r database.Replica) policies.End {
	address, _ := netip.ParseAddr(r.IP)
	if r.Cluster != s.cluster.Name {
		return policies.End{Address: address}
	}
	end := policies.End{Address: address, Namespace: r.Namespace}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.network != nil {
		if pod, err := s.network.pods.Pods(r.Namespace).Get(r.Pod); err == nil {
			end.Pod = pod.Labels
		}
	}
	return end
}

// admits evaluates the cluster's NetworkPolicies. It allows all traffic if they are not enforced.
func (s *session) admits(pod, other policies.End, way networkingv1.PolicyType, port policies.Port) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.network == nil {
		return true
	}
	found, err := s.network.policies.NetworkPolicies(pod.Namespace).List(labels.Everything())
	return err != nil || policies.Admit(found, pod, other, way, port)
}

// Host names and ports of the API server and the cluster DNS. As with kubeadm, they have the first and the tenth address of the Service
// CIDR.
const (
	apiHost  = "kubernetes.default.svc"
	apiPort  = 443
	namePort = 53
)

func (s *session) findsNames(pod *corev1.Pod) bool {
	servers := policies.End{Address: s.service(10), Namespace: "kube-system", Pod: labels.Set{"k8s-app": "kube-dns"}}
	return s.admits(podEnd(pod), servers, networkingv1.PolicyTypeEgress, policies.Port{Protocol: "UDP", Number: namePort})
}

func (s *session) findsAPI(pod *corev1.Pod) bool {
	return s.admits(podEnd(pod), policies.End{Address: s.service(1)}, networkingv1.PolicyTypeEgress,
		policies.Port{Protocol: "TCP", Number: apiPort})
}

func podEnd(pod *corev1.Pod) policies.End {
	return policies.End{Namespace: pod.Namespace, Pod: pod.Labels}
}

func (s *session) service(n int) netip.Addr {
	prefix, err := netip.ParsePrefix(s.cluster.ServiceCIDR)
	if err != nil {
		return netip.Addr{}
	}
	address := prefix.Addr()
	for range n {
		address = address.Next()
	}
	return address
}

// timeout simulates the only supported use of timeout(1): a TCP connection check in bash. Only a NetworkPolicy can make it fail.
func (e execution) timeout(argv []string) cockroach.Result {
	if len(argv) != 7 || argv[2] != "bash" || !strings.HasPrefix(argv[4], `exec 3<>"/dev/tcp/`) {
		return cockroach.Result{Stderr: "timeout: the sandbox simulates this command only for TCP connection checks\n", Code: 127}
	}
	if !e.connects(argv[5]) {
		return cockroach.Result{Code: 124} // the exit code of timeout(1) when the time limit expires
	}
	return cockroach.Result{}
}

func (e execution) connects(host string) bool {
	if host == apiHost {
		return e.session.findsNames(e.pod) && e.session.findsAPI(e.pod)
	}
	if _, err := netip.ParseAddr(host); err != nil && !e.session.findsNames(e.pod) {
		return false
	}
	e.player.mu.Lock()
	defer e.player.mu.Unlock()
	_, _, reach := e.player.world.Dial(host, string(e.pod.UID), e.player.now())
	return reach != database.Silent
}
