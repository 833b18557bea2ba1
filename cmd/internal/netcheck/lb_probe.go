package netcheck

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
	"quorate.dev/quorate/regions/loadbalancer"
)

// exposeThroughLoadBalancer creates a temporary Service like those of the replicas, and sets the pod's targets. As for a replica, the
// Service selects the pod only after its address has been accepted. It returns the problem, if any.
func (p *networkProber) exposeThroughLoadBalancer(ctx context.Context, pod *probePod) *preflight.ProbeReport {
	const permissionsHint = "check the namespace's ResourceQuotas and admission policies. To see the required permissions, run `quorate " +
		"rbac --mode probe`"
	problem := func(code, message, hint string) *preflight.ProbeReport {
		return &preflight.ProbeReport{Problem: texts.SafeLine(message), ProblemCode: code, Hint: hint}
	}
	cluster := p.Clusters[pod.cluster]
	template, err := probeServiceTemplate(p.Topology, pod.cluster, pod.job)
	if err == nil {
		err = cluster.CreateProbeService(ctx, pod.job, pod.state.JobUID, template)
		if failure.IsPermissionDenied(err) {
			return forbiddenReport(err)
		}
		pod.hasService = true
	}
	if err != nil {
		return problem(preflight.CodeLoadBalancerUnavailable, "could not create the probe's load balancer: "+err.Error(), permissionsHint)
	}
	lb, err := p.waitForLoadBalancer(ctx, pod)
	if err != nil {
		return problem(preflight.CodeLoadBalancerUnavailable, err.Error(), "check that the cluster runs the load balancer controller "+
			"for network.loadBalancer.preset, and that your cloud quota allows another load balancer. If provisioning is slow, raise "+
			"--load-balancer-timeout")
	}
	if rejection := loadbalancer.Rejection(p.Topology, lb); rejection != "" {
		return problem(preflight.CodeLoadBalancerRejected, rejection, "set the preset or the annotations of an internal load balancer in "+
			"network.loadBalancer. If the address is private in your network, list its range in network.addresses.privateCIDRs")
	}
	if err := cluster.SelectProbePod(ctx, pod.job); err != nil {
		return problem(preflight.CodeLoadBalancerUnavailable, "could not update the probe's load balancer: "+err.Error(), permissionsHint)
	}
	pod.targets = joinHostsAndPorts(lb.IPs, pod.job.Ports)
	return nil
}

// probeServiceTemplate returns a replica's Service for the probe's ports, without the annotations that claim an address or a DNS name.
func probeServiceTemplate(t *regions.Topology, cluster string, job kube.Probe) (corev1.Service, error) {
	object := loadbalancer.Service(t, regions.ReplicaID{Cluster: cluster, Pool: job.Name}, job.Ports, loadbalancer.Stage{})
	var service corev1.Service
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object, &service); err != nil {
		return service, fmt.Errorf("cannot decode the Service: %w", err)
	}
	maps.DeleteFunc(service.Annotations, func(key, _ string) bool {
		return strings.HasPrefix(key, "quorate.dev/") || claimsIdentity(key)
	})
	return service, nil
}

// claimsIdentity reports whether an annotation assigns a static address or a name, which the probe would take from a replica.
func claimsIdentity(annotation string) bool {
	return strings.HasPrefix(annotation, "external-dns.") || slices.ContainsFunc([]string{
		"/aws-load-balancer-name", "/aws-load-balancer-private-ipv4-addresses", "/aws-load-balancer-ipv6-addresses",
		"/aws-load-balancer-eip-allocations", "networking.gke.io/load-balancer-ip-addresses", "/azure-load-balancer-ipv4",
		"/azure-load-balancer-ipv6", "/azure-pip-name", "/azure-dns-label-name", "/loadBalancerIPs", "lbipam.cilium.io/ips",
	}, func(suffix string) bool { return strings.HasSuffix(annotation, suffix) })
}

// waitForLoadBalancer waits until the Service has an address, and all of its host names resolve.
func (p *networkProber) waitForLoadBalancer(ctx context.Context, pod *probePod) (regions.LoadBalancerState, error) {
	lb := regions.LoadBalancerState{Name: pod.job.Name}
	pending := "its status lists no ingress"
	err := wait.PollUntilContextTimeout(ctx, retryInterval, p.options.LoadBalancerTimeout, true, func(ctx context.Context) (bool, error) {
		service, err := p.Clusters[pod.cluster].GetProbeService(ctx, pod.job)
		switch {
		case kube.IsDenied(err):
			return false, err
		case err == nil && service == nil:
			return false, errors.New("the probe's load balancer Service was deleted")
		case err == nil:
			lb.IPs, err = resolveIngress(ctx, service.Status.LoadBalancer.Ingress)
		}
		if err != nil && ctx.Err() == nil {
			pending = err.Error()
		}
		return err == nil && len(lb.IPs) > 0, nil
	})
	if wait.Interrupted(err) {
		err = fmt.Errorf("load balancer Service %s has no address after %s: %s", lb.Name, p.options.LoadBalancerTimeout, pending)
	}
	return lb, err
}

func resolveIngress(ctx context.Context, ingress []corev1.LoadBalancerIngress) ([]string, error) {
	var out []string
	for _, entry := range ingress {
		switch {
		case entry.IP != "":
			out = append(out, entry.IP)
		case entry.Hostname != "":
			found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", entry.Hostname)
			if err != nil {
				return nil, err
			}
			out = append(out, lists.Map(found, func(a netip.Addr) string { return a.Unmap().String() })...)
		}
	}
	return lists.SortedUnique(out), nil
}
