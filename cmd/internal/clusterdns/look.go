// Package clusterdns detects a cluster's DNS service ([DetectService]), and plans and writes the stub domain entry that forwards a
// deployment's DNS zone to its DNS servers ([PlanEdits]).
package clusterdns

import (
	"cmp"
	"context"
	"errors"

	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

type looker interface {
	ReadSystemConfigMap(ctx context.Context, name string) (kube.ConfigMap, error)
	ReadOperatorConfigMap(ctx context.Context) (kube.ConfigMap, error)
	DNSPlatform(ctx context.Context) (kube.DNSPlatform, error)
}

// configMaps holds the ConfigMaps that can contain the entry, and the platform facts that determine the pods' resolver.
type configMaps struct {
	coredns, custom, kubeDNS kube.ConfigMap
	cache                    kube.ConfigMap // NodeLocal DNSCache
	operator                 kube.ConfigMap // OpenShift's DNS operator
	platform                 kube.DNSPlatform
	unseen                   error // set if reading the cache's ConfigMap is forbidden
}

// lookAt reads a cluster's DNS configuration. If configMap names a ConfigMap in kube-system, it skips detection.
func lookAt(ctx context.Context, cluster looker, configMap string) (configMaps, error) {
	var out configMaps
	var err error
	for _, of := range []struct {
		name string
		to   *kube.ConfigMap
	}{{cmp.Or(configMap, "coredns"), &out.coredns}, {"coredns-custom", &out.custom}, {cmp.Or(configMap, "kube-dns"), &out.kubeDNS}} {
		if *of.to, err = cluster.ReadSystemConfigMap(ctx, of.name); err != nil {
			return out, err
		}
	}
	if configMap != "" {
		return out, nil
	}
	for _, name := range stub.CacheNames() {
		found, err := cluster.ReadSystemConfigMap(ctx, name)
		_, forbidden := errors.AsType[*kube.Forbidden](err)
		switch {
		case forbidden:
			out.unseen = err
		case err != nil:
			return out, err
		case found.Exists:
			out.cache = found
		}
	}
	if !out.coredns.Exists && !out.kubeDNS.Exists {
		out.operator, err = cluster.ReadOperatorConfigMap(ctx)
		if _, forbidden := errors.AsType[*kube.Forbidden](err); err != nil && !forbidden {
			return out, err
		}
	}
	out.platform, err = cluster.DNSPlatform(ctx)
	return out, err
}

// around returns the cache and platform features that affect the pods' DNS queries.
func (c configMaps) around() stub.Surroundings {
	return stub.Surroundings{
		Cache: configOf(c.cache), GKE: c.platform.GKE, Autopilot: c.platform.Autopilot, LocalDNS: c.platform.LocalDNS,
		EKSAutoMode: c.platform.EKSAutoMode,
	}
}

// flavour returns the flavour set in the options, or detects it from the cluster's configuration.
func (w Wish) flavour(configs configMaps) (stub.Flavour, error) {
	switch {
	case w.ConfigMap != "" && !configs.coredns.Exists && w.Flavour != stub.KubeDNS:
		return "", noConfigMap{configs.coredns}
	case w.Flavour != "":
		return w.Flavour, nil
	case configs.platform.EKSAutoMode: // a CoreDNS add-on serves only the other nodes
		return stub.Route53, nil
	case configs.operator.Exists:
		return stub.DNSOperator, nil
	case configs.platform.Autopilot && !configs.coredns.Exists:
		return stub.CloudDNS, nil
	}
	return stub.Detect(configOf(configs.coredns), configs.coredns.Labels, configs.kubeDNS.Exists)
}

// Of identifies a cluster's DNS service. It returns nil if the service is not recognised and no stub domain is required.
func Of(ctx context.Context, cluster looker, t *regions.Topology) *preflight.ClusterDNS {
	inside := t.NameServerInCluster()
	needed := inside != nil && inside.PodDNS == "stubDomain"
	out := &preflight.ClusterDNS{Direct: inside != nil && !needed}
	configs, err := lookAt(ctx, cluster, "")
	if err != nil {
		out.Unknown = err.Error()
		return out
	}
	flavour, err := Wish{}.flavour(configs)
	if err != nil && !needed {
		return nil
	}
	if err == nil {
		out.Program = configs.around().Program(flavour)
	}
	return out
}
