package load

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

const (
	codeEndpointNamespaces = "endpoint-namespaces"
	codeInvalidThreads     = "invalid-proxy-threads"
	maxProxyThreads        = 16
)

// CodeEndpointNotServed is the code of the warning that a cluster's built Service does not serve the connection string.
const CodeEndpointNotServed = "endpoint-not-served"

func (c databaseValidator) validateEndpoints() {
	const path = "spec.endpoints"
	own, rules := c.t.Spec.Endpoints, c.t.ProfileFacts().Endpoints
	if own == nil {
		return
	}
	if rules == nil || !c.t.UsesProfileManifests() {
		c.errorf(path, codeNotForProfile, "remove the field", "the manifests of profile %q have no proxies",
			truncateForMessage(c.t.Spec.Profile))
		return
	}
	switch reason := profiles.RefusalReason(rules.Images, own.Image); {
	case own.Image == "":
		c.errorf(path+".image", codeMissingImage, "set it to an image such as "+rules.Image, "%s.image is missing", path)
	case reason != "":
		c.errorf(path+".image", codeUnsupportedVersion, "use an image such as "+rules.Image, "the image is refused: %s", reason)
	default:
		workloadValidator(c).validateImage(path+".image", own.Image)
		c.warnIfDoubtful(path+".image", rules.Images, own.Image)
	}
	c.validateProxyThreads(own.Threads)
	for i, rule := range c.t.Spec.ClientAuthentication {
		reason := profiles.RefusalReason(rules.ClientAuthentication, strings.ReplaceAll(rule, "\t", " "))
		if at := indexPath("spec.clientAuthentication", i); reason != "" && !networkValidator(c).hasErrorAt(at) {
			c.errorf(at, codeInvalidAuthentication, "correct the rule, or remove "+path, "the rule is refused with %s: %s", path, reason)
		}
	}
	clusters := c.t.OrderedClusters()
	if slices.ContainsFunc(clusters, func(other regions.Cluster) bool { return other.Namespace != clusters[0].Namespace }) {
		c.errorf(path, codeEndpointNamespaces, "use one namespace in all clusters, or remove "+path, "the clusters have different "+
			"namespaces, so a replica's certificate would not cover the Service's name in the other clusters")
	}
}

func (c databaseValidator) validateProxyThreads(threads int) {
	const path = "spec.endpoints.threads"
	if threads < 0 || threads > maxProxyThreads || threads == 0 && c.isSet(path) {
		c.errorf(path, codeInvalidThreads, "correct or remove the field", "%s must be from 1 to %d", path, maxProxyThreads)
	}
}
