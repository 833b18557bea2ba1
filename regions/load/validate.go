package load

import "quorate.dev/quorate/regions"

// validator checks a decoded topology with its defaults applied. It continues after a problem, so that one pass finds them all.
type validator struct {
	*problemCollector
	t *regions.Topology
}

func (c validator) validateAll() {
	c.validateTypeMeta()
	if c.t.UsesProfileDirectory() && c.t.ProfileSource == nil {
		c.validateWithoutProfile()
		return
	}
	profileValidator{c}.validate()
	workloadValidator{c}.validate()
	clusterOverrideValidator{workloadValidator{c}}.validate()
	customizationValidator{c}.validate()
	networkPolicyValidator{c}.validate()
	c.validateModes()
	dnsValidator{c}.validate()
	layoutValidator{c}.validate()
	nameValidator{c}.validate()
	identityValidator{c}.validate()
	rolloutValidator{c}.validate()
	databaseValidator{c}.validateRequiredLayout()
	survivalValidator{c}.validate()
	databaseValidator{c}.validate()
}

// validateWithoutProfile checks the fields that determine the replicas and their DNS names, for a profile that is invalid or was not read.
// Most other rules depend on the profile.
func (c validator) validateWithoutProfile() {
	dnsValidator{c}.validate()
	layoutValidator{c}.validate()
	nameValidator{c}.validate()
}

func (c validator) validateTypeMeta() {
	switch {
	case c.t.APIVersion == "":
		c.errorf("apiVersion", codeMissingAPIVersion, "set apiVersion: "+regions.APIVersion, "apiVersion is missing")
	case c.t.APIVersion != regions.APIVersion:
		c.errorf("apiVersion", codeUnknownAPIVersion, "set apiVersion: "+regions.APIVersion,
			"apiVersion %q is not supported by this version of quorate", truncateForMessage(c.t.APIVersion))
	}
	switch {
	case c.t.Kind == "":
		c.errorf("kind", codeMissingKind, "set kind: "+regions.Kind, "kind is missing")
	case c.t.Kind != regions.Kind:
		c.errorf("kind", codeUnknownKind, "set kind: "+regions.Kind, "kind must be %s, not %q", regions.Kind, truncateForMessage(c.t.Kind))
	}
}

// validateModes checks the fields that have known but unsupported values.
func (c validator) validateModes() {
	s := c.t.Spec
	networkValidator{c}.validate()
	c.validateSupported("spec.locality.zone", s.Locality.Zone, localityZoneModes(), regions.LocalityPodLabel,
		regions.LocalityStatefulSetPerZone,
		regions.LocalityNoZone)
	statefulSetPerZoneValidator{c}.validate()
	c.validateTLS()
}

// forEachCluster visits each cluster and its path, in file order.
func (c validator) forEachCluster(visit func(cl regions.Cluster, r regions.Region, path string)) {
	for i, r := range c.t.Spec.Regions {
		for j, cl := range r.Clusters {
			visit(cl, r, indexPath(fieldPath(indexPath("spec.regions", i), "clusters"), j))
		}
	}
}
