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

// network decides what pods of a cluster may connect to. It goes on by what it saw last while no control plane runs.
type network struct {
	pods     corelisters.PodLister
	policies networkinglisters.NetworkPolicyLister
}

// watchPolicies has a cluster's NetworkPolicies enforced from now on.
func (w *work) watchPolicies() *network {
	informer := w.factory.Networking().V1().NetworkPolicies()
	changed := func(any) { w.session.player.reconnect() }
	_, _ = informer.Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{ // fails only on a stopped informer
		AddFunc: changed, UpdateFunc: func(_, object any) { changed(object) }, DeleteFunc: changed,
	})
	return &network{w.podLister, informer.Lister()}
}

// reconnect looks again which nodes of databases find each other.
func (p *Player) reconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.wakeChanged(p.now())
}

// apart tells whether two nodes of a database cannot work together: both have to open connections to the other.
func (p *Player) apart(a, b database.Replica) bool { return !p.opens(a, b) || !p.opens(b, a) }

// opens tells whether the policies of both clusters let one connect to the other.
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

// end is a replica as this cluster's network knows it: one of another cluster is an address.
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

// admits: without a network, which is where nothing is enforced, everything is let through.
func (s *session) admits(pod, other policies.End, way networkingv1.PolicyType, port policies.Port) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.network == nil {
		return true
	}
	found, err := s.network.policies.NetworkPolicies(pod.Namespace).List(labels.Everything())
	return err != nil || policies.Admit(found, pod, other, way, port)
}

// Where every cluster of a sandbox has its Kubernetes API and its name servers: the first and the tenth address of its
// Services, as kubeadm has it.
const (
	apiHost  = "kubernetes.default.svc"
	apiPort  = 443
	namePort = 53
)

// findsNames tells whether the name servers of the cluster answer a pod.
func (s *session) findsNames(pod *corev1.Pod) bool {
	servers := policies.End{Address: s.service(10), Namespace: "kube-system", Pod: labels.Set{"k8s-app": "kube-dns"}}
	return s.admits(podEnd(pod), servers, networkingv1.PolicyTypeEgress, policies.Port{Protocol: "UDP", Number: namePort})
}

// findsAPI tells whether a pod reaches the API server of its cluster.
func (s *session) findsAPI(pod *corev1.Pod) bool {
	return s.admits(podEnd(pod), policies.End{Address: s.service(1)}, networkingv1.PolicyTypeEgress,
		policies.Port{Protocol: "TCP", Number: apiPort})
}

func podEnd(pod *corev1.Pod) policies.End {
	return policies.End{Namespace: pod.Namespace, Pod: pod.Labels}
}

// service is the n-th address of the cluster's Services.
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

// timeout answers the one command that is run with a limit: whether bash can open a connection. Nothing but a policy
// keeps a played pod from any.
func (e execution) timeout(argv []string) cockroach.Result {
	if len(argv) != 7 || argv[2] != "bash" || !strings.HasPrefix(argv[4], `exec 3<>"/dev/tcp/`) {
		return cockroach.Result{Stderr: "timeout: the sandbox simulates this command only for TCP connection checks\n", Code: 127}
	}
	if !e.connects(argv[5]) {
		return cockroach.Result{Code: 124} // as timeout ends with whoever had no answer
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
