package manifest

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// hostChecker finds the host names in one StatefulSet's settings that refer to replicas.
type hostChecker struct {
	peerChecker
	cluster regions.Cluster
	pools   []string
	// services are the headless and governing Services of the cluster's pools, whose DNS records list the pods, and the Services that
	// select a single pod by name.
	services []string
	// distinctNamespaces and distinctDomains are nil unless they differ in every cluster.
	distinctNamespaces, distinctDomains map[string]bool
}

func newHostChecker(p peerChecker, w *Workload) hostChecker {
	h := hostChecker{peerChecker: p, cluster: w.cluster, pools: p.topology.PoolNames()}
	clusters := p.topology.OrderedClusters()
	h.distinctNamespaces = distinctValues(clusters, func(c regions.Cluster) string { return c.Namespace })
	h.distinctDomains = distinctValues(clusters, regions.Cluster.DNSDomain)
	services := decodeObjects[corev1.Service](w.objects, "Service")
	for _, pool := range h.pools {
		sts := FindObject(w.objects, "StatefulSet", pool)
		podLabels := labels.Set(schedulingRulesOf(sts).Labels)
		for _, s := range services {
			selects := len(s.Spec.Selector) > 0 && labels.SelectorFromSet(s.Spec.Selector).Matches(podLabels)
			podOf, _ := h.parsePodName(s.Spec.Selector[appsv1.StatefulSetPodNameLabel])
			if selects && s.Spec.ClusterIP == corev1.ClusterIPNone || podOf == pool || s.Name == nestedMap(sts, "spec")["serviceName"] {
				h.services = append(h.services, s.Name)
			}
		}
	}
	return h
}

var (
	hostPattern = regexp.MustCompile(`[-\w*]+(\.[-\w*]+)+`)
	// ownFQDNPattern matches commands that print the pod's name or domain in the cluster's DNS.
	ownFQDNPattern = regexp.MustCompile(`\bhostname +(-f|-d|--fqdn|--domain)\b`)
	// peerWordPattern distinguishes a Service name that is used to find peers from one that a client connects to.
	peerWordPattern = regexp.MustCompile(`(?i)seed|peer|discover|join|route|member|headless|gossip|cluster[^.]|` +
		`domain|advertis|quorum|voter`)
	// bareSeedPattern matches a setting whose value is an unqualified name, which is its group.
	bareSeedPattern = regexp.MustCompile(`(?i)(?:seed|peer|discover|join|headless|gossip)[\w.-]*["']?\s*[:= ]\s*[\["']*(?:\w+://)?` +
		`([-\w]+)(?::\d+)?(?:[\]"',\s]|$)`)
)

func (h hostChecker) check(text settingText) []peerProblem {
	var out []peerProblem
	if command := ownFQDNPattern.FindString(text.raw); command != "" && h.distinctNamespaces == nil && h.distinctDomains == nil {
		out = append(out, peerProblem{load.CodeClusterLocalPeers, "uses the output of `" + command + "`"})
	}
	for line := range strings.Lines(text.expanded) {
		for _, host := range hostPattern.FindAllString(line, -1) {
			out = append(out, h.checkHost(strings.ToLower(host), line)...)
		}
		for _, match := range bareSeedPattern.FindAllStringSubmatch(line, -1) {
			if slices.Contains(h.services, match[1]) {
				out = append(out, peerProblem{load.CodeClusterLocalPeers, "refers to Service " + match[1]})
			}
		}
	}
	return out
}

// localName is a name of the form [POD.]SERVICE[.NAMESPACE[.svc[.DOMAIN]]].
type localName struct{ pod, service, namespace, domain string }

// parseLocalName returns false unless the host names a replica, or a Service that lists the replicas.
func (h hostChecker) parseLocalName(host string) (localName, bool) {
	prefix, domain, qualified := strings.Cut(host+".", ".svc.")
	parts, name := strings.Split(strings.TrimSuffix(prefix, "."), "."), localName{domain: strings.TrimSuffix(domain, ".")}
	pool, _ := h.parsePodName(parts[0])
	if len(parts) > 1 && (pool != "" || parts[0] == unknownValue || len(parts) == 3) {
		name.pod, parts = parts[0], parts[1:]
	}
	if name.service = parts[0]; len(parts) > 1 {
		name.namespace = parts[1]
	}
	return name, len(parts) <= 2 && h.isPeerName(name, qualified, pool != "")
}

// isPeerName reports whether a name refers to the replicas. qualified means that it contains .svc, and namesPod that it starts with the
// name of a replica's pod.
func (h hostChecker) isPeerName(name localName, qualified, namesPod bool) bool {
	ownService := slices.Contains(h.services, name.service)
	if qualified {
		return ownService || namesPod || name.pod == unknownValue && name.service == unknownValue
	}
	// Without .svc, the name could also be a file or a configuration key, such as db.conf.
	inNamespace := name.namespace == "" || name.namespace == h.cluster.Namespace
	return ownService && (namesPod || inNamespace && (name.pod == unknownValue || name.namespace != ""))
}

// parsePodName returns the pool of a pod name, or "". The ordinal is -1 if it is only known at run time.
func (h hostChecker) parsePodName(label string) (pool string, ordinal int) {
	at := strings.LastIndex(label, "-")
	if at < 0 || !slices.Contains(h.pools, label[:at]) {
		return "", -1
	}
	if label[at+1:] == unknownValue {
		return label[:at], -1
	}
	if n, err := strconv.Atoi(label[at+1:]); err == nil {
		return label[:at], n
	}
	return "", -1
}

func (h hostChecker) checkHost(host, line string) []peerProblem {
	if zone := h.topology.Spec.DNS.Zone; zone != "" && (host == zone || strings.HasSuffix(host, "."+zone)) {
		return h.checkNameInZone(host, strings.TrimSuffix(host, "."+zone))
	}
	name, isPeer := h.parseLocalName(host)
	if !isPeer || h.namesOneCluster(name) || name.pod == "" && !peerWordPattern.MatchString(line) {
		return nil
	}
	out := []peerProblem{{load.CodeClusterLocalPeers, "refers to " + host}}
	if ns := name.namespace; ns != "" && ns != h.cluster.Namespace && !strings.Contains(ns, unknownValue) {
		out = append(out, peerProblem{
			load.CodePeerNamespaceMismatch,
			fmt.Sprintf("refers to %s, but the deployment runs in namespace %s", host, h.cluster.Namespace),
		})
	}
	_, ordinal := h.parsePodName(name.pod)
	if ordinal >= 0 && !slices.ContainsFunc(h.replicas, func(id regions.ReplicaID) bool { return id.Pod() == name.pod }) {
		out = append(out, peerProblem{load.CodeUnknownPeer, "refers to " + host + ", but no cluster has a pod " + name.pod})
	}
	return out
}

// checkNameInZone reports a name of the form POD.CLUSTER.ZONE that is not a replica's.
func (h hostChecker) checkNameInZone(host, relative string) []peerProblem {
	pod, cluster, _ := strings.Cut(relative, ".")
	pool, ordinal := h.parsePodName(pod)
	if ordinal < 0 || strings.Contains(cluster, unknownValue) ||
		slices.Contains(h.replicas, regions.ReplicaID{Cluster: cluster, Pool: pool, Ordinal: ordinal}) {
		return nil
	}
	return []peerProblem{{load.CodeUnknownPeer, "refers to " + host + ", which is not a replica of the topology"}}
}

// namesOneCluster reports whether a name identifies its cluster, so that it can be made to resolve everywhere: it has the domain of the
// Multi-Cluster Services API, or a namespace or domain that differs in every cluster.
func (h hostChecker) namesOneCluster(name localName) bool {
	return name.domain == "clusterset.local" || h.distinctNamespaces[name.namespace] || h.distinctDomains[name.domain]
}

// distinctValues returns the values of a property, or nil if there is only one cluster or two have the same.
func distinctValues(clusters []regions.Cluster, property func(regions.Cluster) string) map[string]bool {
	values := map[string]bool{}
	for _, c := range clusters {
		values[property(c)] = true
	}
	if len(values) < max(2, len(clusters)) {
		return nil
	}
	return values
}
