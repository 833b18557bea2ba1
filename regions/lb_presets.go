package regions

import "strings"

// loadBalancerPreset requests an internal load balancer that other regions can reach.
type loadBalancerPreset struct {
	className   string
	Annotations map[string]string
	// InternalKey is the annotation without which the platform creates a public load balancer.
	InternalKey string
}

// AWSTargetTypeAnnotation selects whether a network load balancer forwards to nodes or to pods.
const AWSTargetTypeAnnotation = "service.beta.kubernetes.io/aws-load-balancer-nlb-target-type"

// LoadBalancerPresets returns the presets by name.
func LoadBalancerPresets() map[string]loadBalancerPreset {
	const (
		aws           = "service.beta.kubernetes.io/aws-load-balancer-"
		gcpType       = "networking.gke.io/load-balancer-type"
		azureInternal = "service.beta.kubernetes.io/azure-load-balancer-internal"
	)
	return map[string]loadBalancerPreset{
		// AWS Load Balancer Controller, docs/guide/service/annotations.md.
		"aws": {className: "service.k8s.aws/nlb", InternalKey: aws + "scheme", Annotations: map[string]string{
			aws + "scheme": "internal",
			// Instance targets work with any CNI plugin, and a restarted pod needs no new target registration.
			AWSTargetTypeAnnotation: "instance",
			aws + "attributes":      "load_balancing.cross_zone.enabled=true",
			// With client IP preservation, an NLB drops connections from its own targets (kubernetes/cloud-provider-aws#1160).
			aws + "target-group-attributes": "preserve_client_ip.enabled=false",
		}},
		"gcp": {InternalKey: gcpType, Annotations: map[string]string{
			gcpType: "Internal",
			// Without global access, only clients in the same region can connect.
			"networking.gke.io/internal-load-balancer-allow-global-access": "true",
		}},
		"azure":   {InternalKey: azureInternal, Annotations: map[string]string{azureInternal: "true"}},
		"metallb": {},
		"none":    {},
	}
}

// PresetOfPlatform returns the preset for another name of its platform, or "". The most similar preset can be the wrong one.
func PresetOfPlatform(name string) string {
	return map[string]string{
		"eks": "aws", "nlb": "aws", "elb": "aws", "amazon": "aws", "gke": "gcp", "gce": "gcp", "google": "gcp",
		"aks": "azure", "az": "azure",
	}[strings.ToLower(name)]
}
