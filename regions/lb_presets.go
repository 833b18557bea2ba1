package regions

import (
	"maps"
	"slices"
	"strings"
)

// loadBalancerPreset requests an internal load balancer that other regions can reach.
type loadBalancerPreset struct {
	className   string
	annotations map[string]string
	// internalKey is the annotation without which the platform creates a public load balancer.
	internalKey string
}

const awsTargetTypeAnnotation = "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type"

func loadBalancerPresets() map[string]loadBalancerPreset {
	const (
		aws           = "service.beta.kubernetes.io/aws-load-balancer-"
		gcpType       = "networking.gke.io/load-balancer-type"
		azureInternal = "service.beta.kubernetes.io/azure-load-balancer-internal"
	)
	return map[string]loadBalancerPreset{
		// AWS Load Balancer Controller, docs/guide/service/annotations.md.
		"aws": {className: "service.k8s.aws/nlb", internalKey: aws + "scheme", annotations: map[string]string{
			aws + "scheme": "internal",
			// Instance targets work with any CNI plugin, and a restarted pod needs no new target registration.
			awsTargetTypeAnnotation: "instance",
			aws + "attributes":      "load_balancing.cross_zone.enabled=true",
			// With client IP preservation, an NLB drops connections from its own targets (kubernetes/cloud-provider-aws#1160).
			aws + "target-group-attributes": "preserve_client_ip.enabled=false",
		}},
		"gcp": {internalKey: gcpType, annotations: map[string]string{
			gcpType: "Internal",
			// Without global access, only clients in the same region can connect.
			"networking.gke.io/internal-load-balancer-allow-global-access": "true",
		}},
		"azure":   {internalKey: azureInternal, annotations: map[string]string{azureInternal: "true"}},
		"metallb": {},
		"none":    {},
	}
}

func loadBalancerPresetNames() []string { return slices.Sorted(maps.Keys(loadBalancerPresets())) }

// presetOfPlatform returns the preset for another name of its platform, or "". The most similar preset can be the wrong one.
func presetOfPlatform(name string) string {
	return map[string]string{
		"eks": "aws", "nlb": "aws", "elb": "aws", "amazon": "aws", "gke": "gcp", "gce": "gcp", "google": "gcp",
		"aks": "azure", "az": "azure",
	}[strings.ToLower(name)]
}
