package adopt

import (
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// inferClusterDomain derives an unknown cluster domain from the host names in the database's command, or assumes the default.
func (f *clusterInventory) inferClusterDomain() {
	if f.Domain != "" {
		return
	}
	domainPattern := regexp.MustCompile(`\.` + regexp.QuoteMeta(f.Namespace) + `\.svc\.([a-z0-9]([-a-z0-9.]*[a-z0-9])?)`)
	var found []string
	for _, sts := range f.statefulSets {
		for _, container := range nestedObjects(sts, "spec", "template", "spec", "containers") {
			values := slices.Concat(nestedStrings(container, "command"), nestedStrings(container, "args"))
			for _, e := range nestedObjects(container, "env") {
				values = append(values, nestedString(e, "value"))
			}
			for _, m := range domainPattern.FindAllStringSubmatch(strings.Join(values, " "), -1) {
				found = append(found, m[1])
			}
		}
	}
	if len(found) > 0 && allEqual(found) {
		f.Domain = found[0]
		return
	}
	f.Domain, f.domainGuessed = regions.ClusterDomain, true
}

// substituteClusterDomain replaces {domain} in the advertised name if all clusters have the same domain.
func (db *detectedDatabase) substituteClusterDomain(clusters []clusterInventory) {
	if !strings.Contains(db.advertised, "{domain}") {
		return
	}
	domains := lists.Map(clusters, func(c clusterInventory) string { return c.Domain })
	if allEqual(domains) {
		db.advertised = strings.ReplaceAll(db.advertised, "{domain}", domains[0])
	}
	if slices.ContainsFunc(clusters, func(c clusterInventory) bool { return c.domainGuessed }) {
		db.notes = append(db.notes, "could not read the cluster DNS configuration, so the cluster domain is assumed to be "+
			regions.ClusterDomain+". If a cluster uses another domain, correct spec.advertised in topology.yaml")
	}
}
