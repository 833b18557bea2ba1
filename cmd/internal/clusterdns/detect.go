// Package clusterdns detects a cluster's DNS service, and plans and writes the stub domain entry that forwards a
// deployment's DNS zone to its DNS servers. Start with [DetectDNSService] and [PlanEdits].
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

type dnsConfigReader interface {
	ReadSystemConfigMap(ctx context.Context, name string) (kube.ConfigMap, error)
	ReadOperatorConfigMap(ctx context.Context) (kube.ConfigMap, error)
	DNSPlatform(ctx context.Context) (kube.DNSPlatform, error)
}

// observedDNSConfig holds the ConfigMaps that can contain the entry, and the platform facts that determine the pods' resolver.
type observedDNSConfig struct {
	coredns, custom, kubeDNS kube.ConfigMap
	nodeLocalCache           kube.ConfigMap // NodeLocal DNSCache
	operator                 kube.ConfigMap // OpenShift's DNS operator
	platform                 kube.DNSPlatform
	cacheReadErr             error // set if reading the cache's ConfigMap is forbidden
}

// readDNSConfig reads a cluster's DNS configuration. If configMap names a ConfigMap in kube-system, it skips detection.
func readDNSConfig(ctx context.Context, cluster dnsConfigReader, configMap string) (observedDNSConfig, error) {
	var out observedDNSConfig
	var err error
	for _, target := range []struct {
		name string
		to   *kube.ConfigMap
	}{{cmp.Or(configMap, "coredns"), &out.coredns}, {"coredns-custom", &out.custom}, {cmp.Or(configMap, "kube-dns"), &out.kubeDNS}} {
		if *target.to, err = cluster.ReadSystemConfigMap(ctx, target.name); err != nil {
			return out, err
		}
	}
	if configMap != "" {
		return out, nil
	}
	for _, name := range stub.NodeLocalDNSConfigMapNames() {
		found, err := cluster.ReadSystemConfigMap(ctx, name)
		_, forbidden := errors.AsType[*kube.Forbidden](err)
		switch {
		case forbidden:
			out.cacheReadErr = err
		case err != nil:
			return out, err
		case found.Exists:
			out.nodeLocalCache = found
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

// dnsEnvironment returns the cache and platform features that affect the pods' DNS queries.
func (c observedDNSConfig) dnsEnvironment() stub.Platform {
	return stub.Platform{
		Cache: toStubConfig(c.nodeLocalCache), GKE: c.platform.GKE, Autopilot: c.platform.Autopilot, LocalDNS: c.platform.LocalDNS,
		EKSAutoMode: c.platform.EKSAutoMode,
	}
}

// detectFlavour returns the flavour set in the options, or detects it from the cluster's configuration.
func (w StubOptions) detectFlavour(configs observedDNSConfig) (stub.Flavour, error) {
	switch {
	case w.ConfigMap != "" && !configs.coredns.Exists && w.Flavour != stub.KubeDNS:
		return "", configMapNotFoundError{configs.coredns}
	case w.Flavour != "":
		return w.Flavour, nil
	case configs.platform.EKSAutoMode: // a CoreDNS add-on serves only the other nodes
		return stub.Route53, nil
	case configs.operator.Exists:
		return stub.DNSOperator, nil
	case configs.platform.Autopilot && !configs.coredns.Exists:
		return stub.CloudDNS, nil
	}
	return stub.DetectFlavour(toStubConfig(configs.coredns), configs.coredns.Labels, configs.kubeDNS.Exists)
}

// DetectDNSService identifies a cluster's DNS service. It returns nil if the service is not recognised and no stub domain is required.
func DetectDNSService(ctx context.Context, cluster dnsConfigReader, t *regions.Topology) *preflight.ClusterDNS {
	inCluster := t.InClusterDNSServer()
	needed := inCluster != nil && inCluster.PodDNS == "stubDomain"
	out := &preflight.ClusterDNS{Direct: inCluster != nil && !needed}
	configs, err := readDNSConfig(ctx, cluster, "")
	if err != nil {
		out.Unknown = err.Error()
		return out
	}
	flavour, err := StubOptions{}.detectFlavour(configs)
	if err != nil && !needed {
		return nil
	}
	if err == nil {
		out.Program = configs.dnsEnvironment().DescribeResolver(flavour)
	}
	return out
}
