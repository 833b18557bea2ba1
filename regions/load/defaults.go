package load

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// Topology defaults. The survival goals default to what the layout tolerates (see validate_survival.go).
const (
	defaultDNSTTL           = "10s"
	defaultNetworkMode      = regions.NetworkFlat
	defaultLocalityZoneMode = regions.LocalityPodLabel
	defaultMaxUnavailable   = 1
	defaultCanaryReplicas   = 1
	defaultSoak             = "30s"
	defaultRolloutTimeout   = "15m"
)

// applyDefaults fills in omitted fields. isSet distinguishes an omitted number from an explicit zero, which is left to validation.
func applyDefaults(t *regions.Topology, isSet func(path string) bool) {
	s := &t.Spec
	setDefault(&s.Namespace, t.Metadata.Name)
	setDefault(&s.Network.Mode, defaultNetworkMode)
	if t.CanIssueCertificates() {
		setDefault(&s.TLS.Mode, regions.TLSBuiltin)
	}
	if s.TLS.Issuer != nil {
		s.TLS.Issuer.OmitsKind = s.TLS.Issuer.Kind == ""
		setDefault(&s.TLS.Issuer.Kind, "ClusterIssuer")
		setDefault(&s.TLS.Issuer.Group, "cert-manager.io")
	}
	setDefault(&s.Locality.Zone, defaultLocalityZoneMode)
	if !isSet("spec.dns.ttl") {
		s.DNS.TTL = defaultDNSTTL
	}
	if in := t.InClusterDNSServer(); in != nil {
		setDefault(&in.PodDNS, regions.PodDNSConfig)
	}
	for _, p := range s.DNS.Publish {
		if p.RFC2136 != nil {
			setDefault(&p.RFC2136.Zone, s.DNS.Zone)
			setDefault(&p.RFC2136.Transfer, transferAXFR)
		}
	}
	for i := range s.Regions {
		for j := range s.Regions[i].Clusters {
			c := &s.Regions[i].Clusters[j]
			setDefault(&c.Context, c.Name)
			setDefault(&c.Namespace, s.Namespace)
		}
	}
	applyRolloutDefaults(t, isSet)
}

func applyRolloutDefaults(t *regions.Topology, isSet func(path string) bool) {
	r := &t.Spec.Rollout
	if !isSet("spec.rollout.order") {
		for _, region := range t.Spec.Regions {
			r.Order = append(r.Order, region.Name)
		}
		slices.SortStableFunc(r.Order, func(a, b string) int { return t.LeaderPreference(b) - t.LeaderPreference(a) })
	}
	if !isSet("spec.rollout.maxUnavailable") {
		r.MaxUnavailable = defaultMaxUnavailable
	}
	if !isSet("spec.rollout.canary.replicas") {
		r.Canary.Replicas = defaultCanaryReplicas
	}
	if !isSet("spec.rollout.soak") {
		r.Soak = defaultSoak
	}
	if !isSet("spec.rollout.canary.soak") {
		r.Canary.Soak = r.Soak
	}
	if !isSet("spec.rollout.timeout") {
		r.Timeout = defaultRolloutTimeout
	}
}

func setDefault(value *string, otherwise string) {
	if *value == "" {
		*value = otherwise
	}
}
