package regions

// checker checks a decoded topology with its defaults applied. It continues after a problem, so that one pass finds them all.
type checker struct {
	*findings
	t *Topology
}

func (c checker) all() {
	c.header()
	profileCheck{c}.check()
	workloadCheck{c}.check()
	clusterWorkloadCheck{workloadCheck{c}}.check()
	additionCheck{c}.check()
	policyCheck{c}.check()
	c.modes()
	dnsCheck{c}.check()
	layoutCheck{c}.check()
	nameCheck{c}.check()
	rolloutCheck{c}.check()
	survivalCheck{c}.check()
}

func (c checker) header() {
	switch {
	case c.t.APIVersion == "":
		c.errorf("apiVersion", codeMissingAPIVersion, "set apiVersion: "+APIVersion, "apiVersion is missing")
	case c.t.APIVersion != APIVersion:
		c.errorf("apiVersion", codeUnknownAPIVersion, "set apiVersion: "+APIVersion,
			"apiVersion %q is not supported by this version of quorate", shorten(c.t.APIVersion))
	}
	switch {
	case c.t.Kind == "":
		c.errorf("kind", codeMissingKind, "set kind: "+Kind, "kind is missing")
	case c.t.Kind != Kind:
		c.errorf("kind", codeUnknownKind, "set kind: "+Kind, "kind must be %s, not %q", Kind, shorten(c.t.Kind))
	}
}

// modes checks the fields that have known but unsupported values.
func (c checker) modes() {
	s := c.t.Spec
	c.supported("spec.network.mode", s.Network.Mode, networkModes(), networkFlat)
	c.supported("spec.locality.zone", s.Locality.Zone, zoneSources(), zoneByPodLabel, zoneBySet, zoneNone)
	zoneSetCheck{c}.check()
	c.security()
}

// eachCluster visits each cluster and its path, in file order.
func (c checker) eachCluster(visit func(cl Cluster, r Region, path string)) {
	for i, r := range c.t.Spec.Regions {
		for j, cl := range r.Clusters {
			visit(cl, r, item(field(item("spec.regions", i), "clusters"), j))
		}
	}
}
