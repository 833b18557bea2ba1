package kustomize

import (
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// anywhere returns [::], which includes IPv4, if DNS records may have IPv6 addresses, and otherwise 0.0.0.0. Changing it restarts every
// replica. By default a Service publishes only the cluster's primary family, so a secondary range in podCIDRs only matters if an addition
// may enable dual-stack.
func anywhere(t *regions.Topology) string {
	clusters := t.OrderedClusters()
	asked := slices.ContainsFunc(clusters, func(c regions.Cluster) bool {
		return slices.ContainsFunc(t.AdditionsOf(c.Name), asksForFamilies)
	})
	for _, c := range clusters {
		at := slices.IndexFunc(c.PodCIDRs, func(cidr string) bool { return strings.Contains(cidr, ":") })
		if at == 0 || at > 0 && asked {
			return "[::]"
		}
	}
	return "0.0.0.0"
}

// asksForFamilies reports whether an addition may set a Service's ipFamilyPolicy or ipFamilies. Referenced files are not read, so they
// are assumed to.
func asksForFamilies(a regions.Addition) bool {
	return a.Component != "" || a.Patch.Path != "" || strings.Contains(a.Patch.Patch, "ipFamil")
}

func scheme(t *regions.Topology) string {
	if regions.RequiresCertificates(t) {
		return "https"
	}
	return "http"
}
