package kube

import (
	"cmp"
	"context"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions/addresses"
)

// podAddresses collects pod IPs and pod CIDRs from nodes and pods.
func podAddresses(nodes []corev1.Node, pods []corev1.Pod) addresses.Pods {
	var out addresses.Pods
	for i := range nodes {
		out.Nodes = append(out.Nodes, parsePrefixes(nodePodCIDRs(&nodes[i]))...)
	}
	for i := range pods {
		p := &pods[i]
		out.Named = append(out.Named, clusterCIDRsFromFlags(p)...)
		if p.Spec.HostNetwork || p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed {
			continue
		}
		for _, ip := range p.Status.PodIPs {
			if addr, err := netip.ParseAddr(ip.IP); err == nil {
				out.Seen = append(out.Seen, addr.Unmap())
			}
		}
	}
	out.Named = addresses.Merge(out.Named)
	slices.SortFunc(out.Seen, netip.Addr.Compare)
	out.Seen = slices.Compact(out.Seen)
	return out
}

func nodePodCIDRs(n *corev1.Node) []string {
	if len(n.Spec.PodCIDRs) == 0 && n.Spec.PodCIDR != "" {
		return []string{n.Spec.PodCIDR}
	}
	return n.Spec.PodCIDRs
}

// clusterCIDRFlagPattern matches the --cluster-cidr flag of kube-proxy and kube-controller-manager. Some distributions start them from a
// shell (kubernetes, cluster/gce/manifests/kube-proxy.manifest), so the flag can be inside an argument.
var clusterCIDRFlagPattern = regexp.MustCompile(`--cluster-cidr[= ]([0-9a-fA-F:./,]+)`)

func clusterCIDRsFromFlags(p *corev1.Pod) []netip.Prefix {
	isControlPlanePod := strings.HasPrefix(p.Name, "kube-proxy") || strings.HasPrefix(p.Name, "kube-controller-manager")
	if p.Namespace != metav1.NamespaceSystem || !isControlPlanePod {
		return nil
	}
	var out []netip.Prefix
	for _, c := range p.Spec.Containers {
		if found := clusterCIDRFlagPattern.FindStringSubmatch(strings.Join(slices.Concat(c.Command, c.Args), " ")); found != nil {
			out = append(out, parsePrefixes(strings.Split(found[1], ","))...)
		}
	}
	return out
}

// parsePrefixes skips values that are not valid CIDRs.
func parsePrefixes(texts []string) []netip.Prefix {
	var out []netip.Prefix
	for _, text := range texts {
		if p, err := netip.ParsePrefix(text); err == nil {
			out = append(out, p.Masked())
		}
	}
	return out
}

// ServiceAddresses returns the cluster's Service CIDRs and the allocated cluster IPs. It changes nothing: without the ServiceCIDR API, it
// learns the range from a dry run of a Service.
func (s clusterInspector) ServiceAddresses(ctx context.Context) (addresses.Services, error) {
	out := addresses.Services{Taken: map[netip.Addr]string{}}
	var services corev1.ServiceList
	var forbidden string
	err := runConcurrently(
		func() (err error) { out.Ranges, err = s.listServiceCIDRs(ctx); return err },
		func() error {
			return listIfPermitted(ctx, s.connection, "services of all namespaces", &forbidden, &services,
				s.clientset.CoreV1().Services(metav1.NamespaceAll).List)
		},
	)
	if err != nil {
		return out, err
	}
	out.NotListed = forbidden != ""
	for i := range services.Items {
		recordClusterIPs(out.Taken, &services.Items[i])
	}
	if len(out.Ranges) == 0 {
		return out, s.inferServiceCIDR(ctx, &out)
	}
	return out, nil
}

// inferServiceCIDR infers part of the Service CIDR from Service default/kubernetes, which all users can read in most clusters.
func (s clusterInspector) inferServiceCIDR(ctx context.Context, out *addresses.Services) error {
	var apiService *corev1.Service
	err := s.doRead(ctx, "get Service default/kubernetes", func(ctx context.Context) (err error) {
		apiService, err = s.clientset.CoreV1().Services(metav1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{})
		return err
	})
	switch {
	case apierrors.IsForbidden(err), apierrors.IsNotFound(err):
		return nil
	case err != nil:
		return err
	}
	recordClusterIPs(out.Taken, apiService)
	if addr, err := netip.ParseAddr(apiService.Spec.ClusterIP); err == nil {
		out.Ranges, out.Assumed = []netip.Prefix{addresses.InferServiceCIDR(addr, out.Taken)}, true
	}
	return nil
}

func recordClusterIPs(taken map[netip.Addr]string, service *corev1.Service) {
	for _, ip := range service.Spec.ClusterIPs {
		if addr, err := netip.ParseAddr(ip); err == nil { // "None" for a headless Service
			taken[addr] = service.Namespace + "/" + service.Name
		}
	}
}

// listServiceCIDRs returns the Service CIDRs, primary IP family first. The result is empty if they cannot be determined.
func (s clusterInspector) listServiceCIDRs(ctx context.Context) ([]netip.Prefix, error) {
	var list *networkingv1.ServiceCIDRList
	err := s.doRead(ctx, "list servicecidrs", func(ctx context.Context) (err error) {
		list, err = s.clientset.NetworkingV1().ServiceCIDRs().List(ctx, metav1.ListOptions{})
		return err
	})
	switch {
	case apierrors.IsNotFound(err), apierrors.IsForbidden(err): // the API was added in Kubernetes 1.33
		return s.probeServiceCIDRsByDryRun(ctx)
	case err != nil:
		return nil, err
	}
	// The default ServiceCIDR is named kubernetes, and lists the IP families in the cluster's order.
	slices.SortStableFunc(list.Items, func(a, b networkingv1.ServiceCIDR) int {
		return cmp.Compare(serviceCIDRSortKey(a), serviceCIDRSortKey(b))
	})
	var out []netip.Prefix
	for _, c := range list.Items {
		if c.DeletionTimestamp == nil {
			out = append(out, parsePrefixes(c.Spec.CIDRs)...)
		}
	}
	return out, nil
}

func serviceCIDRSortKey(c networkingv1.ServiceCIDR) int {
	if c.Name == "kubernetes" {
		return 0
	}
	return 1
}

// validIPRangePattern matches the API server's error for a cluster IP outside the Service CIDRs (kubernetes,
// pkg/registry/core/service/ipallocator, ErrNotInRange).
var validIPRangePattern = regexp.MustCompile(`range of valid IPs is ([0-9a-fA-F:./]+)`)

// probeServiceCIDRsByDryRun dry-runs Services with cluster IPs that no cluster allocates (RFC 5737 and RFC 6666). The API server's
// rejection names the valid range.
func (s clusterInspector) probeServiceCIDRsByDryRun(ctx context.Context) ([]netip.Prefix, error) {
	families := []struct {
		family  corev1.IPFamily
		address string
	}{{corev1.IPv4Protocol, "192.0.2.1"}, {corev1.IPv6Protocol, "100::1"}}
	found := make([][]netip.Prefix, len(families))
	tasks := make([]func() error, len(families))
	for i, f := range families {
		service := &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{GenerateName: "quorate-dry-run-"},
			Spec: corev1.ServiceSpec{
				ClusterIP: f.address, IPFamilies: []corev1.IPFamily{f.family}, Ports: []corev1.ServicePort{{Port: 53}},
			},
		}
		tasks[i] = func() error {
			err := s.doRead(ctx, "dry-run create a Service", func(ctx context.Context) error {
				_, err := s.clientset.CoreV1().Services(metav1.NamespaceDefault).Create(ctx, service,
					metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}, FieldManager: ManagerQuorate})
				return err
			})
			if err == nil || isObjectRejected(err) {
				found[i] = serviceCIDRFromError(err)
				return nil
			}
			return err
		}
	}
	err := runConcurrently(tasks...)
	return slices.Compact(slices.Concat(found...)), err
}

func serviceCIDRFromError(err error) []netip.Prefix {
	if err == nil {
		return nil
	}
	match := validIPRangePattern.FindStringSubmatch(err.Error())
	if match == nil {
		return nil
	}
	return parsePrefixes([]string{strings.TrimSuffix(match[1], ".")})
}
