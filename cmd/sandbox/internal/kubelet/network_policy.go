package kubelet

import (
	"net/netip"
	"slices"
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

// policyListers holds the caches that NetworkPolicy enforcement reads. They keep their last contents while the control plane is down.
type policyListers struct {
	pods     corelisters.PodLister
	policies networkinglisters.NetworkPolicyLister
}

// watchNetworkPolicies starts watching NetworkPolicies, and re-evaluates connectivity whenever one changes.
func (w *clusterWorker) watchNetworkPolicies() *policyListers {
	informer := w.informers.addNetworkPolicies()
	changed := func(any) { w.session.simulator.reevaluateConnectivity() }
	_, _ = informer.AddEventHandler(cache.ResourceEventHandlerFuncs{ // Fails only on a stopped informer.
		AddFunc: changed, UpdateFunc: func(_, object any) { changed(object) }, DeleteFunc: changed,
	})
	return &policyListers{w.podLister, networkinglisters.NewNetworkPolicyLister(informer.GetIndexer())}
}

// reevaluateConnectivity requeues the database pods whose readiness changed with their connectivity.
func (sim *Simulator) reevaluateConnectivity() {
	sim.mu.Lock()
	defer sim.mu.Unlock()
	sim.requeueReadinessChanges(sim.now())
}

// isBlockedByPolicy reports whether a NetworkPolicy blocks connections between two database nodes in either direction.
func (sim *Simulator) isBlockedByPolicy(a, b database.Replica) bool {
	return !sim.policiesAllowConnection(a, b) || !sim.policiesAllowConnection(b, a)
}

// policiesAllowConnection reports whether the egress policies of the source and the ingress policies of the destination both allow a
// connection.
func (sim *Simulator) policiesAllowConnection(from, to database.Replica) bool {
	_, port, _ := strings.Cut(to.Address, ":")
	number, err := strconv.ParseInt(port, 10, 32)
	if err != nil {
		return false
	}
	source, destination := sim.sessions[from.Cluster], sim.sessions[to.Cluster]
	targetPort := policies.TargetPort{Protocol: "TCP", Number: int32(number)}
	return source.allowsTraffic(source.replicaEndpoint(from), source.replicaEndpoint(to), networkingv1.PolicyTypeEgress, targetPort) &&
		destination.allowsTraffic(destination.replicaEndpoint(to), destination.replicaEndpoint(from), networkingv1.PolicyTypeIngress,
			targetPort)
}

// replicaEndpoint returns a replica as this cluster's NetworkPolicies see it. A replica in another cluster is only an IP address.
func (s *clusterSession) replicaEndpoint(r database.Replica) policies.Endpoint {
	address, _ := netip.ParseAddr(r.IP)
	if r.Cluster != s.cluster.Name {
		return policies.Endpoint{Address: address}
	}
	endpoint := policies.Endpoint{Address: address, Namespace: r.Namespace}
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.policyListers != nil {
		if pod, err := s.policyListers.pods.Pods(r.Namespace).Get(r.Pod); err == nil {
			endpoint.PodLabels = pod.Labels
		}
	}
	return endpoint
}

// allowsTraffic evaluates the cluster's NetworkPolicies. It allows all traffic if they are not enforced.
func (s *clusterSession) allowsTraffic(pod, peer policies.Endpoint, direction networkingv1.PolicyType, port policies.TargetPort) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.policyListers == nil {
		return true
	}
	found, err := s.policyListers.policies.NetworkPolicies(pod.Namespace).List(labels.Everything())
	return err != nil || policies.AllowsConnection(found, pod, peer, direction, port)
}

// Host names and ports of the API server and the cluster DNS. As with kubeadm, they have the first and the tenth address of the Service
// CIDR.
const (
	apiServerHost = "kubernetes.default.svc"
	apiServerPort = 443
	dnsPort       = 53
)

// canReachClusterDNS reports whether a pod may query the cluster DNS or, if its dnsConfig names a Service instead, that Service's pods.
func (s *clusterSession) canReachClusterDNS(pod *corev1.Pod) bool {
	if ip := (podExecutor{pod: pod}).customDNSServerIP(); ip != "" {
		if selector := s.selectorForServiceIP(ip); selector != nil {
			servers := s.listPodsMatching(func(p *corev1.Pod) bool { return selector.Matches(labels.Set(p.Labels)) })
			// Without a server, no policy is the cause of a failure.
			return len(servers) == 0 || slices.ContainsFunc(servers, func(server *corev1.Pod) bool { return s.canQueryPod(pod, server) })
		}
	}
	servers := policies.Endpoint{Address: s.nthServiceIP(10), Namespace: "kube-system", PodLabels: labels.Set{"k8s-app": "kube-dns"}}
	return s.allowsTraffic(podEndpoint(pod), servers, networkingv1.PolicyTypeEgress, policies.TargetPort{Protocol: "UDP", Number: dnsPort})
}

func (s *clusterSession) canQueryPod(from, server *corev1.Pod) bool {
	peer := podEndpoint(server)
	peer.Address, _ = netip.ParseAddr(server.Status.PodIP)
	for _, container := range server.Spec.Containers {
		for _, port := range container.Ports {
			target := policies.TargetPort{Protocol: string(port.Protocol), Number: port.ContainerPort, Name: port.Name}
			if port.Protocol == corev1.ProtocolUDP && s.allowsTraffic(podEndpoint(from), peer, networkingv1.PolicyTypeEgress, target) {
				return true
			}
		}
	}
	return false
}

func (s *clusterSession) canReachAPIServer(pod *corev1.Pod) bool {
	return s.allowsTraffic(podEndpoint(pod), policies.Endpoint{Address: s.nthServiceIP(1)}, networkingv1.PolicyTypeEgress,
		policies.TargetPort{Protocol: "TCP", Number: apiServerPort})
}

func podEndpoint(pod *corev1.Pod) policies.Endpoint {
	return policies.Endpoint{Namespace: pod.Namespace, PodLabels: pod.Labels}
}

func (s *clusterSession) nthServiceIP(n int) netip.Addr {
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

// runTimeoutCommand simulates the only supported use of timeout(1): a TCP connection check in bash. Only a NetworkPolicy can make it fail.
func (e podExecutor) runTimeoutCommand(argv []string) cockroach.CommandResult {
	if len(argv) != 7 || argv[2] != "bash" || !strings.HasPrefix(argv[4], `exec 3<>"/dev/tcp/`) {
		return cockroach.CommandResult{
			Stderr:   "timeout: the sandbox simulates this command only for TCP connection checks\n",
			ExitCode: 127,
		}
	}
	if !e.canConnectToHost(argv[5]) {
		return cockroach.CommandResult{ExitCode: 124} // the exit code of timeout(1) when the time limit expires
	}
	return cockroach.CommandResult{}
}

func (e podExecutor) canConnectToHost(host string) bool {
	if host == apiServerHost {
		return e.session.canReachClusterDNS(e.pod) && e.session.canReachAPIServer(e.pod)
	}
	if _, err := netip.ParseAddr(host); err != nil && !e.session.canReachClusterDNS(e.pod) {
		return false
	}
	e.simulator.mu.Lock()
	defer e.simulator.mu.Unlock()
	_, _, reach := e.simulator.world.Dial(host, string(e.pod.UID), e.simulator.now())
	return reach != database.Unreachable
}
